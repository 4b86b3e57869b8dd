import { readFileSync } from 'node:fs';
import { applyEdit } from './examples.ts';

const [, shop = '', script = '', output = ''] = [
  ...readFileSync('README.md', 'utf8').matchAll(/^```\w+\n(.*?)^```/gms),
].map(([, block]) => block);

/** The two files of the README's example as one program, and the output that the README shows. */
export const readmeExample = {
  code: shop + applyEdit(script, [/^import .*shop\.ts';$/m, '']),
  output,
};
