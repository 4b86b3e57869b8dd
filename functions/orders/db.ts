import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { onAws } from 'lanekeeper/aws';
import { createPostgres, fromPg } from 'lanekeeper/postgres';
import { Pool } from 'pg';

const secretArn = process.env['DATABASE_SECRET'];
const secrets = new SecretsManagerClient();

/** `pg` reads PGHOST, PGPORT, PGUSER, PGDATABASE and PGSSLMODE. Without a secret, it also reads PGPASSWORD. */
export const pool = new Pool({
  max: 2,
  // After a failover, a new connection may never answer.
  connectionTimeoutMillis: 10_000,
  // `pg` calls this for each new connection, so a rotated password needs no restart.
  password: secretArn ? fetchPassword : undefined,
});
// Otherwise an idle connection that breaks ends the process.
pool.on('error', () => {});

export const postgres = createPostgres({ connect: () => fromPg(pool) }, onAws());

async function fetchPassword(): Promise<string> {
  const { SecretString } = await secrets.send(new GetSecretValueCommand({ SecretId: secretArn }));
  if (SecretString === undefined) throw new Error(`the secret ${secretArn} has no text`);
  return JSON.parse(SecretString).password;
}
