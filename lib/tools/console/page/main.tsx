import { QueryClientProvider } from '@tanstack/preact-query';
import { render } from 'preact';
import { LocationProvider } from 'preact-iso/router';
import { createQueryClient } from './query-client.ts';
import { App } from './shell/app.tsx';

render(
  <LocationProvider>
    <QueryClientProvider client={createQueryClient()}>
      <App />
    </QueryClientProvider>
  </LocationProvider>,
  document.getElementById('app') ?? document.body,
);
