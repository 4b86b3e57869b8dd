import { App } from 'aws-cdk-lib';
import { ShopStack } from '../../../infra/shop-stack.ts';
import { stackName } from './stack.ts';

// With a short timeout, killed workers are replaced quickly.
const app = new App();
new ShopStack(app, stackName, { stage: 'dev', environment: { TIMEOUT_SECONDS: '10' } });
app.synth();
