import { QueryClient } from '@tanstack/preact-query';

/**
 * Creates the cache of the server's answers. Each read of a deployment costs money, so we turn off every read that the
 * library would make by itself.
 */
export function createQueryClient(): QueryClient {
  // The server is on this machine, so it can be reached even while the browser is offline.
  const common = { retry: false, networkMode: 'always' } as const;
  return new QueryClient({
    defaultOptions: {
      queries: {
        ...common,
        refetchOnWindowFocus: false,
        refetchOnReconnect: false,
        staleTime: Infinity,
        // Forget data as soon as it leaves the screen, so that a page never opens with an old answer.
        gcTime: 0,
      },
      mutations: common,
    },
  });
}
