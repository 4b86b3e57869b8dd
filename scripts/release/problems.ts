export interface Release {
  readonly manifest: {
    readonly version: string;
    readonly private?: boolean;
    readonly repository?: { readonly url?: string };
  };
  readonly changelog: string;
  /** The text of each page of the docs, by its path. */
  readonly pages: Readonly<Record<string, string>>;
  /** The variables of GitHub Actions, if the check runs there. */
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** Returns what has to change before this version can be published. */
export function findProblems({ manifest, changelog, pages, env }: Release): readonly string[] {
  const { version } = manifest;
  const repository = findGitHubRepository(manifest);
  const { GITHUB_REPOSITORY: actual = repository, GITHUB_REF_NAME: tag = `v${version}` } = env;
  const problems: string[] = [];
  if (manifest.private)
    problems.push(
      'package.json is private. Once you have checked the name, run: npm pkg delete private',
    );
  if (repository === undefined)
    problems.push(
      'package.json names no repository on GitHub. Run: npm pkg set repository.type=git repository.url=git+https://github.com/OWNER/NAME.git',
    );
  else if (repository !== actual)
    problems.push(
      `package.json names ${repository}, but this is ${actual}. Correct repository.url`,
    );
  if (tag !== `v${version}`)
    problems.push(`The tag is ${tag}, but the version is ${version}. Tag with "npm version"`);
  if (!changelog.includes(`\n## ${version} `))
    problems.push(`The changelog has no section for ${version}. "npm version" adds it`);
  for (const [path, text] of Object.entries(pages))
    if (/(not|n't)\s+on\s+npm|lanekeeper-\S+\.tgz|git\+\S+\/lanekeeper\.git/.test(text))
      problems.push(
        `${path} says that the package is not on npm, or installs it from git or a tarball. Update its instructions`,
      );
  return problems;
}

/** Returns `owner/name`, or undefined if package.json has no address on GitHub. */
export function findGitHubRepository({ repository }: Release['manifest']): string | undefined {
  return /^git\+https:\/\/github\.com\/([^/]+\/[^/]+)\.git$/.exec(repository?.url ?? '')?.[1];
}
