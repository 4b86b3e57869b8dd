// `npm run release:check`. The release workflow runs it before it publishes.
import { globSync, readFileSync } from 'node:fs';
import { exitWithError } from '../process.ts';
import { findProblems } from './problems.ts';

const read = (path: string) => readFileSync(path, 'utf8');
const problems = findProblems({
  manifest: JSON.parse(read('package.json')),
  changelog: read('docs/CHANGELOG.md'),
  pages: Object.fromEntries(
    globSync(['README.md', 'docs/**/*.md'], { exclude: ['**/node_modules'] }).map((path) => [
      path,
      read(path),
    ]),
  ),
  env: process.env,
});
if (problems.length > 0) exitWithError(problems.join('\n'));
console.log('The release is ready.');
