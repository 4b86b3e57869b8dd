import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { scripts as scriptsWithChoices } from '../../../scripts/choices.ts';

interface Manifest {
  readonly dependencies: Readonly<Record<string, string>>;
  readonly devDependencies: Readonly<Record<string, string>>;
  readonly peerDependencies: Readonly<Record<string, string>>;
  readonly exports: Readonly<Record<string, unknown>>;
  readonly scripts: Readonly<Record<string, string>>;
}

const manifest = JSON.parse(readFileSync('package.json', 'utf8')) as Manifest;
const page = readFileSync('CONTRIBUTING.md', 'utf8');
const dependencies = { ...manifest.dependencies, ...manifest.devDependencies };

describe('a dependency', () => {
  it('has an exact version', () => {
    const ranges = Object.entries(dependencies).filter(
      ([, version]) => !/^(npm:.+@)?\d+\.\d+\.\d+$/.test(version),
    );

    expect(ranges).toEqual([]);
  });

  it('has a reason in CONTRIBUTING.md, for as long as users install it', () => {
    const [, section = ''] = /^## Dependencies$(.*?)^## /ms.exec(page) ?? [];
    // A line names its packages, and has their reason after a colon.
    const lines = section.match(/^- `.+?`(?=: \S+ \S+)/gm) ?? [];
    const explained = lines.flatMap((line) =>
      [...line.matchAll(/`(.+?)`/g)].map(([, name]) => name),
    );

    expect(explained.sort()).toEqual(
      Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies }).sort(),
    );
  });
});

describe('the entry points', () => {
  const subpaths = Object.entries(manifest.exports).filter(([name]) => name !== './package.json');
  const elsewhere: Readonly<Record<string, string>> = {
    '.': 'index.ts',
    './backend': 'backend.ts',
    './dev-client': 'aws/dev-client/index.ts',
    './opentelemetry': 'core/opentelemetry/index.ts',
    './telemetry': 'core/telemetry/index.ts',
  };
  const getSourceFile = (name: string) => elsewhere[name] ?? `${name.slice(2)}/index.ts`;

  it('resolve to the sources under the condition lanekeeper-source, and to the build otherwise', () => {
    for (const [name, conditions] of subpaths) {
      const basePath = getSourceFile(name).replace(/\.ts$/, '');
      expect(conditions).toEqual({
        'lanekeeper-source': `./lib/${getSourceFile(name)}`,
        module: `./dist/${basePath}.js`,
        'module-sync': `./dist/${basePath}.js`,
        require: `./dist/cjs/${basePath}.js`,
        default: `./dist/${basePath}.js`,
      });
    }
  });

  it('are resolved with no other condition in any npm script', () => {
    const chosen = Object.values(scriptsWithChoices).flatMap(({ choices }) =>
      Object.values(choices).map(({ command }) => command),
    );
    const scripts = [...Object.values(manifest.scripts), ...chosen].filter((line) =>
      line.includes('--conditions='),
    );

    expect(scripts.length).toBeGreaterThan(5);
    expect(scripts.filter((line) => /--conditions=(?!lanekeeper-source )/.test(line))).toEqual([]);
  });

  it('are all documented by TypeDoc', () => {
    const { entryPoints } = JSON.parse(readFileSync('docs/site/typedoc.json', 'utf8')) as {
      readonly entryPoints: readonly string[];
    };

    expect([...entryPoints].sort()).toEqual(
      subpaths.map(([name]) => `../../lib/${getSourceFile(name)}`).sort(),
    );
  });
});
