import type { Definition } from 'lanekeeper';
import { createHandler } from 'lanekeeper/aws';
import { createLambda } from './lambda.ts';

/** The config's `wrap`: the generated entry of each job and consumer calls this, so all of them get middy and Powertools. */
export default (definition: Definition) =>
  createLambda([definition].flat()[0]?.name ?? 'export', (backend) =>
    createHandler(definition, backend),
  );
