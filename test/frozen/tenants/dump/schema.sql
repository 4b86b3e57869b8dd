-- The schema of lanekeeper/postgres, version 1. It is safe to run this again.
-- Each function takes one JSON text and returns one. If your app has another role than your migrations, also run:
--   grant usage on schema lanekeeper to ROLE;
--   grant execute on all functions in schema lanekeeper to ROLE;
create schema if not exists lanekeeper;

create or replace function lanekeeper.version(request text) returns text language sql as $$
  select '1'
$$;

-- With a larger cache, each connection would hand out numbers from its own range.
create sequence if not exists lanekeeper.positions cache 1;

create table if not exists lanekeeper.outbox (
  id uuid primary key,
  position bigint, -- null until its transaction commits
  target text not null,
  group_id text not null check (group_id <> ''), -- in the table blocks, an empty one stands for the whole target
  body text not null, -- not jsonb, which refuses some characters and reorders keys
  trace text,
  job text, -- the id of the job that this row submits
  committed_at timestamptz
) with (autovacuum_vacuum_scale_factor = 0, autovacuum_vacuum_threshold = 5000, vacuum_truncate = false);

create or replace function lanekeeper.identify_transaction(request text) returns text language sql as $$
  select pg_catalog.to_json(pg_catalog.pg_current_xact_id()::text)::text
$$;

-- Takes no lock, so an open transaction holds up nobody. It only records which of 1,024 locks its commit will need.
create or replace function lanekeeper.send(request text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  message jsonb := request;
  id uuid := gen_random_uuid();
  locks int[] := coalesce(nullif(current_setting('lanekeeper.locks', true), ''), '{}');
  lock int := hashtext(concat(message->>'target', ' ', message->>'group')) & 1023;
begin
  if message->>'transaction' <> pg_current_xact_id()::text then return 'null'; end if;
  if lock <> all (locks) then perform set_config('lanekeeper.locks', (locks || lock)::text, true); end if;
  insert into lanekeeper.outbox (id, target, group_id, body, trace, job)
  values (id, message->>'target', message->>'group', message->>'body', message->>'trace', message->>'job');
  return to_json(id);
end $$;

-- Runs for each row during COMMIT. The first run takes all locks in ascending order, so that senders can't deadlock.
-- It finds its row by ctid, because reading an index would make SERIALIZABLE transactions fail each other.
create or replace function lanekeeper.assign_position() returns trigger
language plpgsql security definer set search_path = pg_catalog, pg_temp
set enable_seqscan = off set plan_cache_mode = force_generic_plan as $$
declare
  locks int[] := nullif(current_setting('lanekeeper.locks', true), '');
  lock int;
begin
  -- The app's role could put this trigger on a view of its own, whose casts would then run with the role of the migrations.
  if tg_relid <> 'lanekeeper.outbox'::regclass then return null; end if;
  -- A row that comes from a backup or from replication has its position already.
  if new.position is not null then return null; end if;
  if locks is not null then
    if cardinality(locks) > 1 then locks := array(select unnest(locks) order by 1); end if;
    -- The first number spells "lane" in ASCII. It keeps these locks apart from those of your app.
    foreach lock in array locks loop perform pg_advisory_xact_lock(1818324581, lock); end loop;
    perform set_config('lanekeeper.locks', '', true);
  end if;
  update lanekeeper.outbox set position = nextval('lanekeeper.positions'), committed_at = clock_timestamp()
  where ctid = new.ctid;
  return null;
end $$;

-- "create index if not exists" and "alter table" lock their table even if they have nothing to do. When this script runs
-- again, that could end in a deadlock with a handler. So they run only if something is missing.
do $$ begin
  if to_regclass('lanekeeper.outbox_position') is null then
    create index outbox_position on lanekeeper.outbox (target, position) where position is not null;
  end if;
  if to_regclass('lanekeeper.outbox_job') is null then
    create index outbox_job on lanekeeper.outbox (job) where job is not null;
  end if;
  if not exists (select from pg_trigger where tgrelid = 'lanekeeper.outbox'::regclass and tgname = 'assign_position') then
    create constraint trigger assign_position after insert on lanekeeper.outbox deferrable initially deferred
      for each row execute function lanekeeper.assign_position();
  end if;
  -- Import tools turn other triggers off with session_replication_role. A row without a position would never be sent.
  if (select tgenabled <> 'A' from pg_trigger where tgrelid = 'lanekeeper.outbox'::regclass and tgname = 'assign_position') then
    alter table lanekeeper.outbox enable always trigger assign_position;
  end if;
end $$;

-- A group that the relay leaves alone until retry_at. An empty group_id stands for the whole target.
create table if not exists lanekeeper.blocks (
  target text,
  group_id text,
  retry_at timestamptz not null,
  attempts int not null default 1,
  reason text not null,
  primary key (target, group_id)
);

-- The one deployment that may read this outbox, by the ARN of its relay's queue. The table has at most one row.
create table if not exists lanekeeper.owner (
  queue text not null,
  is_only boolean primary key default true check (is_only)
);

-- The first deployment that calls this becomes the owner. A test or a developer's machine passes no queue, so it never
-- does. Returns the owner if that is not the caller.
create or replace function lanekeeper.claim(request text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  caller text := request::jsonb->>'queue';
begin
  if caller is not null and not exists (select from lanekeeper.owner) then
    insert into lanekeeper.owner values (caller) on conflict do nothing;
  end if;
  return json_build_object('owner', (select queue from lanekeeper.owner where queue is distinct from caller));
end $$;

-- The targets that have rows, and then a null. It jumps from one to the next in the index, however many rows each has.
create or replace recursive view lanekeeper.targets (name) as
  select min(target) from lanekeeper.outbox where position is not null
  union all
  select (select min(target) from lanekeeper.outbox where position is not null and target > name)
  from targets where name is not null;

-- Looks at the oldest rows of the groups that are neither blocked nor skipped. It returns the first few of each group, and
-- stops after a number of bytes. It locks nothing.
create or replace function lanekeeper.read(request text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_sort = off set enable_seqscan = off set jit = off as $$
declare
  query jsonb := request;
  relay_time timestamptz := query->>'now';
  skipped text[] := array(select jsonb_array_elements_text(query->'skip'));
  max_rows int := query->'limits'->'rows';
  max_rows_per_group int := query->'limits'->'rowsPerGroup';
  max_bytes int := query->'limits'->'bytes';
  claim jsonb;
begin
  if pg_is_in_recovery() then
    raise exception 'the relay is connected to a replica. Connect it to the primary' using errcode = '25006';
  end if;
  claim := lanekeeper.claim(request);
  if claim->>'owner' is not null then return claim; end if;
  return (
    with oldest as (
      select position, id, target, group_id, body, trace from lanekeeper.targets, lateral (
        select * from lanekeeper.outbox
        where target = targets.name and position is not null and (
          not exists (select from lanekeeper.blocks
            where blocks.target = outbox.target and blocks.group_id = outbox.group_id and retry_at > relay_time)
          -- The group of a notification or a cancellation is its job's id. It waits for an older row that submits the job.
          -- "+ 0" keeps the planner from searching all older rows by their position instead.
          and (target <> 'jobs' or job is not null or not exists (select from lanekeeper.outbox as submission
            where submission.job = outbox.group_id and submission.position + 0 < outbox.position))
          and target || ' ' || group_id not in (select unnest(skipped)))
        order by position limit max_rows) as of_target
      where targets.name not in (select target from lanekeeper.blocks where group_id = '' and retry_at > relay_time)
      order by position limit max_rows
    ), ranked as (
      select *, row_number() over (partition by target, group_id order by position) as rank from oldest
    ), measured as (
      select *, sum(octet_length(body)) over (order by position) - octet_length(body) as bytes_before
      from ranked where rank <= max_rows_per_group
    )
    select json_build_object(
      'rows', coalesce(json_agg(row_to_json(fields) order by position), '[]'),
      'hasMore', (select count(*) from oldest) > count(*) or count(*) = max_rows,
      'nextRetry', (select ceil(extract(epoch from min(retry_at)) * 1000) from lanekeeper.blocks where retry_at > relay_time))
    from measured, lateral (select id, target, group_id as "group", body, trace) as fields
    where bytes_before < max_bytes
  );
end $$;

-- Deletes the rows that their target has confirmed, and blocks the groups and targets that failed. A block lasts a
-- second, and doubles with each further failure up to 5 minutes.
create or replace function lanekeeper.finish(request text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
  report jsonb := request;
  relay_time timestamptz := report->>'now';
  sent uuid[] := array(select jsonb_array_elements_text(report->'sent')::uuid);
begin
  -- A row that is locked is being deleted by another relay. Waiting for that one could end in a deadlock.
  with deleted as (
    delete from lanekeeper.outbox
    where ctid = any (array(select ctid from lanekeeper.outbox where id = any (sent) for update skip locked))
    returning target, group_id
  )
  delete from lanekeeper.blocks using deleted
  where blocks.target = deleted.target and blocks.group_id in ('', deleted.group_id);

  -- Another relay may have sent a row that failed here. Nothing would ever end a block for it.
  insert into lanekeeper.blocks as block (target, group_id, reason, retry_at)
  select target, "group", reason, relay_time + interval '1 second'
  from jsonb_to_recordset(report->'failed') as failed (id uuid, target text, "group" text, reason text)
  where exists (select from lanekeeper.outbox where outbox.id = failed.id)
  order by 1, 2
  on conflict (target, group_id) do update set
    attempts = block.attempts + 1,
    reason = excluded.reason,
    retry_at = relay_time + least(2 ^ least(block.attempts, 9), 300) * interval '1 second';
  return 'null';
end $$;

-- Returns the age of the oldest row in milliseconds, which is 0 only if there is none, and the number of blocks.
create or replace function lanekeeper.measure(request text) returns text
language sql security definer set search_path = pg_catalog, pg_temp set enable_sort = off set jit = off as $$
  select json_build_object(
    'oldest', coalesce((
      select max(greatest(1, ceil(extract(epoch from clock_timestamp() - committed_at) * 1000)))
      from lanekeeper.targets, lateral (
        select * from lanekeeper.outbox
        where target = targets.name and position is not null and (true)
        order by position limit 1) as of_target), 0),
    'blocks', (select count(*) from lanekeeper.blocks))::text
$$;

-- The processed messages, and the finished steps with their values. The consumer of a step is its job.
create table if not exists lanekeeper.inbox (
  consumer text,
  id text,
  result text,
  created_at timestamptz not null default now(),
  primary key (consumer, id)
);

-- The newest version of each snapshot, and the newest generation of each job.
create table if not exists lanekeeper.versions (
  scope text,
  key text,
  version bigint not null,
  changed_at timestamptz not null default now(),
  primary key (scope, key)
);

do $$ begin
  if to_regclass('lanekeeper.inbox_created_at') is null then
    create index inbox_created_at on lanekeeper.inbox (created_at);
  end if;
  if to_regclass('lanekeeper.versions_changed_at') is null then
    create index versions_changed_at on lanekeeper.versions (changed_at) where scope = 'job';
  end if;
end $$;

-- The first statement of a handler's or a step's transaction. A concurrent duplicate waits here until the first one ends.
create or replace function lanekeeper.enter(request text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  entry jsonb := request;
begin
  -- Refuse a connection that a failed handler has left in its transaction. Otherwise:
  -- 1. Handler A writes a debit, and fails before the credit.
  -- 2. Its rollback times out, and the ORM returns the connection to the pool.
  -- 3. Handler B gets that connection, and its commit saves the debit too.
  -- Handlers that are still running may share a connection, as they do in a test's outer transaction.
  if not entry->'running' @> nullif(current_setting('lanekeeper.entered', true), '')::jsonb then
    raise exception 'an earlier handler or step failed on this connection, and was not rolled back. Remove query_timeout from the pool. If a test has one outer transaction, its adapter must roll back to a savepoint';
  end if;
  -- Otherwise a process that Lambda has frozen would keep its locks, and the next attempt would wait for ever.
  perform set_config('idle_in_transaction_session_timeout', entry->>'timeout', true);
  if entry->>'generation' is not null then
    insert into lanekeeper.versions as fence (scope, key, version)
    values ('job', entry->>'consumer', (entry->>'generation')::bigint)
    on conflict (scope, key) do update set version = excluded.version, changed_at = now()
    where fence.version <= excluded.version;
    if not found then return json_build_object('kind', 'superseded'); end if;
  end if;
  insert into lanekeeper.inbox (consumer, id) values (entry->>'consumer', entry->>'id') on conflict do nothing;
  if not found then return json_build_object('kind', 'duplicate', 'result',
    (select result from lanekeeper.inbox where consumer = entry->>'consumer' and id = entry->>'id')); end if;
  perform set_config('lanekeeper.entered', entry->>'run', true);
  return json_build_object('kind', 'first', 'transaction', pg_current_xact_id()::text);
end $$;

-- The last statement. It saves the value of a step, and returns false if the code has ended the transaction itself.
create or replace function lanekeeper.leave(request text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  entry jsonb := request;
begin
  if entry->>'transaction' <> pg_current_xact_id()::text then return 'false'; end if;
  perform set_config('lanekeeper.entered', '', true);
  if entry->>'result' is not null then
    update lanekeeper.inbox set result = entry->>'result' where consumer = entry->>'consumer' and id = entry->>'id';
  end if;
  return 'true';
end $$;

create or replace function lanekeeper.advance_version(request text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  entry jsonb := request;
begin
  if entry->>'transaction' <> pg_current_xact_id()::text then return 'null'; end if;
  insert into lanekeeper.versions as stored (scope, key, version)
  values ('snapshot', entry->>'key', (entry->>'version')::bigint)
  on conflict (scope, key) do update set version = excluded.version, changed_at = now()
  where stored.version < excluded.version;
  return to_json(found);
end $$;

-- Deletes up to 1,000 old rows of each table. The version of a snapshot is kept for ever.
create or replace function lanekeeper.expire(request text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp set enable_seqscan = off set jit = off as $$
declare
  cutoff timestamptz := now() - (request::jsonb->>'retention')::bigint * interval '1 millisecond';
begin
  delete from lanekeeper.inbox where ctid = any (array(
    select ctid from lanekeeper.inbox where created_at < cutoff limit 1000 for update skip locked));
  delete from lanekeeper.versions where ctid = any (array(
    select ctid from lanekeeper.versions where scope = 'job' and changed_at < cutoff limit 1000 for update skip locked));
  return 'null';
end $$;

-- Returns the first row of each group, with its block. It looks only at the oldest rows, so a long backlog costs no more.
create or replace function lanekeeper.backlog(request text) returns text
language sql security definer set search_path = pg_catalog, pg_temp set jit = off as $$
  with oldest as (
    select position, id, target, group_id, committed_at from lanekeeper.targets, lateral (
        select * from lanekeeper.outbox
        where target = targets.name and position is not null and (true)
        order by position limit 10000) as of_target
    order by position limit 10000
  ), firsts as (
    select distinct on (target, group_id) *, count(*) over (partition by target, group_id) as row_count
    from oldest order by target, group_id, position
  ), shown as (
    select * from firsts order by position limit (request::jsonb->>'limit')::int
  )
  select json_build_object(
    'database', current_database(),
    'now', floor(extract(epoch from clock_timestamp()) * 1000),
    'isCutOff', (select count(*) from firsts) > count(*) or (select count(*) from oldest) = 10000,
    'groups', coalesce(json_agg(json_build_object(
      'id', id, 'target', target, 'group', group_id, 'rows', row_count,
      'committedAt', floor(extract(epoch from committed_at) * 1000),
      'block', (
        select json_build_object('retryAt', floor(extract(epoch from retry_at) * 1000), 'attempts', attempts, 'reason', reason)
        from lanekeeper.blocks where blocks.target = shown.target and blocks.group_id in ('', shown.group_id)
        order by retry_at desc limit 1)
    ) order by position), '[]'))::text
  from shown
$$;

-- For startLocal, whose clock begins anew in each test.
create or replace function lanekeeper.end_blocks(request text) returns text
language sql security definer set search_path = pg_catalog, pg_temp as $$
  delete from lanekeeper.blocks;
  select 'null'
$$;

-- Returns a row, and deletes it with the block of its group. The block of its target stays while that has other rows.
create or replace function lanekeeper.drop_row(request text) returns text
language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
declare
  dropped lanekeeper.outbox;
begin
  select * into dropped from lanekeeper.outbox where id = (request::jsonb->>'id')::uuid for update;
  if not found then return json_build_object('database', current_database(), 'row', null); end if;
  if not (request::jsonb->'dryRun')::boolean then
    delete from lanekeeper.outbox where id = dropped.id;
    delete from lanekeeper.blocks where target = dropped.target
      and (group_id = dropped.group_id or not exists (select from lanekeeper.outbox where target = dropped.target));
  end if;
  return json_build_object('database', current_database(), 'row', json_build_object(
    'id', dropped.id, 'target', dropped.target, 'group', dropped.group_id, 'body', dropped.body));
end $$;

-- What the doctor judges. It sees the transactions of other roles only if this function's owner has pg_read_all_stats.
create or replace function lanekeeper.inspect(request text) returns text
language sql security definer set search_path = pg_catalog, pg_temp as $$
  select json_build_object(
    'database', current_database(),
    'backlog', lanekeeper.measure('{}')::json,
    'hasTrigger', exists (
      select from pg_trigger
      where tgrelid = 'lanekeeper.outbox'::regclass and tgname = 'assign_position' and tgenabled in ('A', 'O')),
    'rowsWithoutPosition', (select count(*) from lanekeeper.outbox where position is null),
    'isSequenceBehind', exists (
      select from lanekeeper.outbox where position >= (select last_value + is_called::int from lanekeeper.positions)),
    'synchronousCommit', current_setting('synchronous_commit'),
    'deadRows', pg_stat_get_dead_tuples('lanekeeper.outbox'::regclass),
    'transaction', (
      select json_build_object('pid', pid, 'user', usename, 'age', floor(extract(epoch from clock_timestamp() - xact_start) * 1000))
      from pg_stat_activity
      where datname = current_database() and backend_type = 'client backend' and pid <> pg_backend_pid()
        and xact_start is not null and (backend_xmin is not null or backend_xid is not null)
      order by xact_start limit 1),
    'slots', (
      select coalesce(json_agg(json_build_object('name', slot_name, 'bytes', pg_current_wal_lsn() - restart_lsn)), '[]')
      from pg_replication_slots where restart_lsn is not null and not pg_is_in_recovery()))::text
$$;

revoke execute on all functions in schema lanekeeper from public;
