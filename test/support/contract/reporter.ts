import type { Reporter, TestModule, TestSuite } from 'vitest/node';

interface ContractResult {
  readonly contract: string;
  readonly adapter: string;
  passed: number;
  total: number;
}

/** Prints how many tests of each contract each adapter passed, so that a skipped adapter is noticed. */
export class ContractReporter implements Reporter {
  readonly #results: ContractResult[] = [];

  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const module of modules)
      for (const suite of module.children.allSuites()) this.#count(suite);
    if (this.#results.length === 0) return;
    const lines = this.#results
      .toSorted((a, b) => `${a.contract} ${a.adapter}`.localeCompare(`${b.contract} ${b.adapter}`))
      .map(
        (result) =>
          `  ${result.contract.padEnd(12)}${result.adapter.padEnd(32)}${formatCount(result)}`,
      );
    process.stdout.write(
      `\n Contracts, and how many of their tests each adapter passed\n${lines.join('\n')}\n\n`,
    );
  }

  #count(suite: TestSuite): void {
    const [, contract, adapter] = /^the (\S+) contract for (.+)$/.exec(suite.name) ?? [];
    if (contract === undefined || adapter === undefined) return;
    const results = [...suite.children.allTests()].map((test) => test.result().state);
    const passed = results.filter((state) => state === 'passed').length;
    this.#results.push({ contract, adapter, passed, total: results.length });
  }
}

const formatCount = ({ passed, total }: ContractResult): string =>
  passed === total ? `${passed}` : `${passed} of ${total}`;
