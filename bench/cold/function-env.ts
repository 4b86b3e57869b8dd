import { sourceMapEnvironment } from '../../lib/plan/environment.ts';

/** Builds the variables that Lambda and lanekeeper/infra would set, in a stack with one job. */
export function buildFunctionEnv(endpoint: string, jobName: string): Record<string, string> {
  return {
    ...sourceMapEnvironment,
    AWS_ENDPOINT_URL: endpoint,
    AWS_REGION: 'eu-west-1',
    AWS_ACCESS_KEY_ID: 'bench',
    AWS_SECRET_ACCESS_KEY: 'bench',
    LANEKEEPER_TABLES: JSON.stringify({ jobs: 'jobs', messages: 'messages' }),
    LANEKEEPER_BUCKET: 'results',
    LANEKEEPER_TARGETS: JSON.stringify({
      [`job-${jobName}`]: `https://sqs.eu-west-1.amazonaws.com/1/${jobName}.fifo`,
      'dead-letters': 'https://sqs.eu-west-1.amazonaws.com/1/dead.fifo',
    }),
  };
}
