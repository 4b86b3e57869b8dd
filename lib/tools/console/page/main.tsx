import { render } from 'preact';
import { LocationProvider } from 'preact-iso/router';
import { App } from './shell/app.tsx';

render(
  <LocationProvider>
    <App />
  </LocationProvider>,
  document.getElementById('app') ?? document.body,
);
