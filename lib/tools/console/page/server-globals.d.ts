// The page imports the types of the server's routes, so the compiler also checks the server's code, with the browser's
// globals. This adds what that code uses, and only Node.js has.

interface Performance {
  readonly nodeTiming: import('node:perf_hooks').PerformanceNodeTiming;
}
