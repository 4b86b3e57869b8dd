import { it } from 'vitest';

/**
 * Returns an `it` that expects the tests with these titles to fail.
 *
 * They are the known deviations of an emulator from AWS. When the emulator is fixed, the test run reports it.
 */
export function expectDeviations(deviations: readonly string[]) {
  const test = (title: string, body: () => Promise<void>) =>
    deviations.includes(title) ? it.fails(title, body) : it(title, body);
  return Object.assign(test, { each: it.each.bind(it) });
}
