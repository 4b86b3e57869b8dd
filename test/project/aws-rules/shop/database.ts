import pg from 'pg';
import * as v from 'valibot';
import { onAws } from '../../../../lib/aws/index.ts';
import { createPostgres, fromPg } from '../../../../lib/postgres/index.ts';

const Notice = v.object({ type: v.string() });

/** A queue of the config, and each kind of target that the stack provides. */
export const targets = { returns: v.string(), queue: Notice, topic: Notice, bus: Notice };

export const postgres = createPostgres(
  {
    connect: () => fromPg(new pg.Pool({ connectionString: process.env['DATABASE_URL'], max: 1 })),
    targets,
  },
  onAws(),
);
