import { App, Duration } from 'aws-cdk-lib';
import { createExportStack } from '../../infra/export-stack.ts';

/** Deploys the sample with a short timeout so that killed workers are replaced quickly. */
const app = new App();
createExportStack(app, 'dev', { timeout: Duration.seconds(10) });
app.synth();
