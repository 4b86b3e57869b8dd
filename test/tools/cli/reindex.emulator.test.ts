import { expect, it } from 'vitest';
import { reconcileStoredJob } from '../../aws/support/job-message-record.ts';
import { deploymentEnv, runCli } from '../../support/cli.ts';
import { createCliDeployment, createSucceededJob, readJobRow } from './deployment.ts';

const { backend, settings, lanekeeper } = await createCliDeployment();

it('reindex gives ended jobs the deployed retention, unless it is a dry run', async () => {
  const id = await reconcileStoredJob(backend, await createSucceededJob(backend, 'old'));

  const dryRun = await lanekeeper('reindex', '--dry-run');
  const before = await readJobRow(backend, id);
  const { code, stdout } = await lanekeeper('reindex', '--yes');

  expect(dryRun.stdout).toMatch(
    /^reindex \(dry run\):\n- This updates 1 of 1 job\. .* expiry time.*\n$/,
  );
  expect(before).not.toHaveProperty('dueAt');
  expect([code, stdout]).toEqual([
    0,
    'updated the index keys or the expiry of 1 of 1 job\nrepaired 0 groups or limits\n',
  ]);
  expect(await readJobRow(backend, id)).toMatchObject({
    dueKey: expect.stringMatching(/^clean#/),
    dueAt: Number(before?.['changedAt']) + 30 * 86_400_000,
  });
});

it('reindex refuses to guess the retentions', async () => {
  const env = { ...deploymentEnv(settings), LANEKEEPER_JOBS: undefined };

  expect(await runCli(['reindex', '--yes'], { env })).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/^setting-missing: .*LANEKEEPER_JOBS/),
  });
});
