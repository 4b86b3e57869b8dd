/** Only `prod` keeps its data when the stack is deleted. */
export type Stage = 'dev' | 'prod';

/** Parses the CDK context value `stage`, which defaults to `dev`. */
export function parseStage(context: unknown): Stage {
  if (context === undefined) return 'dev';
  if (context === 'dev' || context === 'prod') return context;
  throw new Error(`--context stage must be dev or prod, got ${JSON.stringify(context)}`);
}
