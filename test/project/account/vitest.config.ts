// Runs the contract suites for `npm run test:aws`. It starts no emulator, so the main config must never include it.

import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/aws/**/*.aws.test.ts'],
    // A suite waits for new tables, and uploads its objects over the person's own connection.
    testTimeout: 600_000,
    hookTimeout: 600_000,
    isolate: false,
    // Each check starts Vitest again. Node.js loads the sources sooner by itself than after Vite has transformed them.
    experimental: { viteModuleRunner: false },
    reporters: ['dot', 'json'],
  },
});
