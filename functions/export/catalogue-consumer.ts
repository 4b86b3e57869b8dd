import { createHandler } from 'lanekeeper/aws';
import { catalogue } from './catalogue.ts';
import { createLambda } from './lambda.ts';

export const handler = createLambda('export-catalogue', (backend) =>
  createHandler(catalogue, backend),
);
