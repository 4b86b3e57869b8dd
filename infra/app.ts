import { App, Tags } from 'aws-cdk-lib';
import { OrdersStack } from './orders-stack.ts';
import { ShopStack } from './shop-stack.ts';

const app = new App();
const name = readChoice('stack', ['shop', 'orders']);
const stage = readChoice('stage', ['dev', 'prod']);
const environment = {
  PARTNER_URL: app.node.tryGetContext('partnerUrl') ?? 'https://partner.example',
};

const id = `lanekeeper-${name}-${stage}`;
if (name === 'shop') new ShopStack(app, id, { stage, environment });
else new OrdersStack(app, id, { stage, environment });
Tags.of(app).add('project', 'lanekeeper');
Tags.of(app).add('stage', stage);
app.synth();

/** Reads a value that was passed as `-c key=value`. The first choice is the default. */
function readChoice<const Choice>(key: string, choices: readonly Choice[]): Choice {
  const value = app.node.tryGetContext(key) ?? choices[0];
  if (choices.includes(value)) return value;
  throw new Error(`-c ${key} must be ${choices.join(' or ')}, got ${JSON.stringify(value)}`);
}
