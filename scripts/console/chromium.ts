import { existsSync } from 'node:fs';
import { installDebianPackages } from '../debian.ts';

/** The headless shell comes first, because the full browser also renders its toolbar for each tab that a test opens. */
const usualPaths = [
  '/usr/bin/chromium-headless-shell',
  '/usr/bin/chromium',
  '/usr/bin/chromium-browser',
  '/usr/bin/google-chrome',
  '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome',
  'C:/Program Files/Google/Chrome/Application/chrome.exe',
] as const;

/**
 * Returns the path of Chromium or Chrome. The environment variable `CHROMIUM` takes precedence over the usual paths.
 *
 * If there is no browser and the script runs as root on Debian, it installs Chromium and a font.
 */
export function findOrInstallChromium(): string {
  if (findChromium() === undefined)
    installDebianPackages('chromium-headless-shell', 'fonts-liberation');
  const path = findChromium();
  if (path !== undefined) return path;
  throw new Error('Chromium was not found. Install it, or set CHROMIUM to the path of Chrome');
}

function findChromium(): string | undefined {
  return [process.env['CHROMIUM'] ?? '', ...usualPaths].find((path) => existsSync(path));
}
