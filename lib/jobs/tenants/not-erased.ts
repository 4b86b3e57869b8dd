/**
 * The places that may still hold a tenant's data after an erasure. Nothing ties their contents to a tenant, so an
 * erasure can only name them. Its output has this list, and so has the result of `lanekeeper tenants show`.
 */
export const notErased = [
  'Dead letters stay for 14 days. Find them with "lanekeeper dead-letters list QUEUE", and delete them with "lanekeeper dead-letters purge QUEUE --group GROUP", or with --id ID if the queue has no groups.',
  'A message that blocks its group stays in its queue, and a copy of it stays in the table "messages". Move it to the dead letters with "lanekeeper groups skip QUEUE GROUP", and then purge it. The later messages of its group then run.',
  'Logs, backups, old versions of S3 objects, the values of postgres.step, your own tables, and jobs and schedules that belong to no tenant are unchanged. See node_modules/lanekeeper/docs/guides/serve-many-tenants.md#what-an-erasure-leaves-behind.',
] as const;
