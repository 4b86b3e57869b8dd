import { findOrInstallChromium } from '../../../../scripts/console/chromium.ts';

/** Makes sure that Chromium is installed before the first test starts. */
export function setup(): void {
  process.env['CHROMIUM'] = findOrInstallChromium();
}
