import { readFileSync } from 'node:fs';

const [, shop = '', script = '', output = ''] = [
  ...readFileSync('README.md', 'utf8').matchAll(/^```\w+\n(.*?)^```/gms),
].map(([, block]) => block);

/** The two files of the README's example as one program, and the output that the README shows. */
export const readmeExample = { code: shop + script.replace(/^import .*shop\.ts';$/m, ''), output };
