// In this repository, each server of the console bundles its page, which takes a second. Most browser tests start their
// own server, so this setup file lets all servers of a test file share one bundle.

import { vi } from 'vitest';
import type * as pageFiles from '../../../../lib/tools/console/page-files.ts';

vi.mock('../../../../lib/tools/console/page-files.ts', async (importOriginal) => {
  const { loadPageFiles } = await importOriginal<typeof pageFiles>();
  let files: ReturnType<typeof loadPageFiles> | undefined;
  return { loadPageFiles: () => (files ??= loadPageFiles()) };
});
