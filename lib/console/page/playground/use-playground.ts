import { useLocation } from 'preact-iso/router';
import type { PlaygroundRequest } from '../../playground/requests.ts';
import type { PlaygroundSession } from '../../playground/session.ts';
import { api, readBody } from '../api.ts';
import { useOverlays } from '../shell/overlays.tsx';
import { useUpdates } from '../updates.ts';
import { usePoll } from '../use-poll.ts';

export type PlaygroundState = ReturnType<PlaygroundSession['describe']>;

export const usePlayground = () => usePoll('playground', () => readBody(api.playground.$get()));

/** Returns a function that sends a request, and then shows `notice`, the error, or the page that the playground names. */
export function useSend(): (request: PlaygroundRequest, notice?: string) => void {
  const { route } = useLocation();
  const { showToast } = useOverlays();
  const { refresh } = useUpdates();
  async function send(json: PlaygroundRequest, notice: string | undefined) {
    const { address } = await readBody(api.playground.$post({ json }));
    if (address !== undefined) {
      const { pathname, search } = new URL(address, location.href);
      route(pathname + search);
    }
    if (notice !== undefined) showToast({ tone: 'green', content: notice });
    refresh();
  }
  return (request, notice) => {
    send(request, notice).catch(({ message }: Error) =>
      showToast({ tone: 'red', content: message }),
    );
  };
}
