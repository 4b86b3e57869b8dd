import {
  CfnOutput,
  Duration,
  aws_ec2 as ec2,
  RemovalPolicy,
  aws_rds as rds,
  Stack,
  triggers,
} from 'aws-cdk-lib';
import type { Construct } from 'constructs';
import { Lanekeeper } from 'lanekeeper/infra';
import {
  bundling,
  createFunction,
  createStageSettings,
  getRemovalPolicy,
  type SampleProps,
  type Stage,
} from './common.ts';

/** The order service with its network and its database. The NAT gateway, RDS and the proxy cost money while idle. */
export class OrdersStack extends Stack {
  constructor(scope: Construct, id: string, { stage, environment, ...props }: SampleProps) {
    super(scope, id, props);
    const { database, secret, access } = createDatabase(this, stage);

    // With pools of 2, the relay and these two functions open at most 2 + 2 × 10 × 2 = 42 connections to the proxy.
    const limited = { ...access, maxConcurrency: 10 };
    const lanekeeper = new Lanekeeper(this, 'Lanekeeper', {
      ...createStageSettings(this, stage),
      config: 'functions/orders/lanekeeper.config.ts',
      functionDefaults: { environment, bundling },
      // `postgres` is the relay. The other functions need no database, and stay outside the VPC.
      functions: { postgres: access, checkout: limited, undo: limited },
    });
    for (const name of ['postgres', 'checkout', 'undo'])
      secret.grantRead(lanekeeper.function(name));

    const api = createFunction(this, 'Api', { ...access, entry: 'functions/orders/api.ts', stage });
    secret.grantRead(api);
    lanekeeper.grantWake(api);
    // The URL accepts only requests that are signed with AWS credentials.
    new CfnOutput(this, 'ApiUrl', { value: api.addFunctionUrl().url });

    // A new proxy may not accept connections yet. So the migration connects directly, and needs the certificates of RDS.
    const migrate = createFunction(this, 'Migrate', {
      ...access,
      entry: 'functions/orders/migrate.ts',
      stage,
      environment: {
        ...access.environment,
        PGHOST: database.dbInstanceEndpointAddress,
        NODE_EXTRA_CA_CERTS: '/var/runtime/ca-cert.pem',
      },
    });
    secret.grantRead(migrate);
    new triggers.Trigger(this, 'Migration', {
      handler: migrate,
      executeAfter: [database],
      executeBefore: [lanekeeper, api],
    });
  }
}

/** Creates PostgreSQL behind a proxy. `access` has the network and the variables of a function that connects. */
function createDatabase(scope: Construct, stage: Stage) {
  const isProd = stage === 'prod';
  // Under `exactOptionalPropertyTypes`, CDK's own class doesn't satisfy its interface.
  const vpc = new ec2.Vpc(scope, 'Vpc', { maxAzs: 2, natGateways: isProd ? 2 : 1 }) as ec2.IVpc;
  const database = new rds.DatabaseInstance(scope, 'Database', {
    engine: rds.DatabaseInstanceEngine.postgres({ version: rds.PostgresEngineVersion.VER_17 }),
    instanceType: new ec2.InstanceType('t4g.micro'),
    databaseName: 'orders',
    allocatedStorage: 20,
    storageEncrypted: true,
    multiAz: isProd,
    // A retained database would keep CloudFormation from deleting its subnets and its security group.
    removalPolicy: isProd ? RemovalPolicy.SNAPSHOT : RemovalPolicy.DESTROY,
    vpc,
  });
  // The password stays as long as the data, so that you can connect to a restored snapshot.
  const password = database.node.findChild('Secret') as rds.DatabaseSecret;
  password.applyRemovalPolicy(getRemovalPolicy(stage));
  const { secret } = database;
  if (secret === undefined) throw new Error('the database needs credentials in a secret');
  // A rotation during the deployment could change the password while the migration connects.
  database.addRotationSingleUser({
    automaticallyAfter: Duration.days(7),
    rotateImmediatelyOnUpdate: false,
  });

  // The name of a proxy must be unique in its account and region.
  const dbProxyName = Stack.of(scope).stackName.toLowerCase();
  const proxy = database.addProxy('Proxy', { dbProxyName, vpc, secrets: [secret] });
  const clients = new ec2.SecurityGroup(scope, 'Clients', { vpc });
  proxy.connections.allowFrom(clients, ec2.Port.POSTGRES);
  database.connections.allowDefaultPortFrom(clients);

  const environment = {
    PGHOST: proxy.endpoint,
    PGUSER: 'postgres',
    PGDATABASE: 'orders',
    PGSSLMODE: 'verify-full',
    DATABASE_SECRET: secret.secretArn,
  };
  return { database, secret, access: { vpc, securityGroups: [clients], environment } };
}
