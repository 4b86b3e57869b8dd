import { describe, expect, it } from 'vitest';
import type { Queue } from '../../../lib/index.ts';
import { applyEdit, type Edit, loadExample } from './examples.ts';

describe('an edit of code from a page', () => {
  const rename: Edit = ["name: 'payments'", "name: 'credits'"];
  const load = (...edits: readonly Edit[]) =>
    loadExample<{ payments: Queue }>('payments.ts', { edits });

  it('changes the example', () => {
    expect(load(rename).payments.name).toBe('credits');
  });

  it('may match only in an imported example, and may leave the match as it is', () => {
    expect(() => load(['export const wallets', '$&'])).not.toThrow();
  });

  it.each(['no such code', /no such code/g])('throws if %s matches nowhere', (from) => {
    expect(() => load(rename, [from, ''])).toThrow('no such code');
    expect(() => applyEdit('npm test', [from, ''])).toThrow('no such code');
  });
});
