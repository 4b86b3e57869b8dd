import { importOptional } from '../../aws/clients.ts';
import type { Emulator } from '../../aws/emulators.ts';
import {
  type DoctorSettings,
  resolveBucket,
  resolveMappings,
  resolveTables,
  resolveTargets,
} from '../../aws/settings.ts';
import { clientSetupCodes } from './access-errors.ts';
import { checkClock } from './check-clock.ts';
import { checkEncryption } from './check-encryption.ts';
import { checkLifecycle } from './check-lifecycle.ts';
import { checkResources } from './check-resources.ts';
import { checkTimeToLive } from './check-time-to-live.ts';
import { createDoctorContext, type DoctorContext, loadAllNames } from './context.ts';
import { catchAsFindings, type DoctorReport, type Finding, toFinding } from './finding.ts';

/** After one of these findings, no other check can run. */
const fatalCodes: ReadonlySet<string> = new Set([
  ...clientSetupCodes,
  'endpoint-unreachable',
  'setting-missing',
  'setting-malformed',
]);

/** An emulator's CloudFormation ignores the properties that would prevent these findings. */
const emulatorCodes: Readonly<Record<Emulator, readonly string[]>> = {
  localstack: ['recursion-terminated'],
  ministack: ['recursion-terminated', 'time-to-live-off', 'topic-unencrypted'],
};

/**
 * Checks a deployment without changing it: its resources, its event source mappings, its alarms and the
 * clock of this machine. What the user's work is doing is left to `lanekeeper status`.
 *
 * docs/reference/resources.md lists the permissions that it needs.
 */
export async function runDoctor(options: DoctorSettings = {}): Promise<DoctorReport> {
  const findings = (await checkResources(options)).map((failure) => toFinding('error', failure));
  if (findings.some(({ code }) => fatalCodes.has(code))) return { findings, checked: [] };

  const settings = await loadSettings(options, findings);
  const context = createDoctorContext(settings);
  try {
    const reports = await Promise.all([
      checkLifecycle(context),
      loadAndCheckMappings(context),
      loadAndCheckAlarms(context),
      checkEncryption(context),
      checkTimeToLive(context),
    ]);
    // The clock is checked last, because it uses the responses to the other checks.
    reports.push(checkClock(context.requestHandler.clockReadings));
    findings.push(...reports.flatMap((report) => report.findings));
    const expected = settings.emulator ? emulatorCodes[settings.emulator] : [];
    return {
      findings: findings.filter(({ code }) => !expected.includes(code)),
      checked: [...listResources(settings), ...reports.flatMap((report) => report.checked)],
    };
  } finally {
    context.requestHandler.destroy();
  }
}

/** Reads the names that are stored in the bucket, and adds a finding for a list that can't be read. */
async function loadSettings(
  settings: DoctorSettings,
  findings: Finding[],
): Promise<DoctorSettings> {
  const context = createDoctorContext(settings);
  const loaded = { ...settings, targets: {}, mappings: {} };
  try {
    loaded.targets = await loadAllNames(context, resolveTargets(settings));
    loaded.mappings = await loadAllNames(context, resolveMappings(settings));
  } catch (error) {
    findings.push(...catchAsFindings(error));
  } finally {
    context.requestHandler.destroy();
  }
  return loaded;
}

/** Lambda's SDK client is optional, so this check is loaded only if there are mappings. */
async function loadAndCheckMappings(context: DoctorContext): Promise<DoctorReport> {
  try {
    if (Object.keys(resolveMappings(context.settings)).length === 0)
      return { findings: [], checked: ['no event source mappings, because none are configured'] };
    const { checkMappings } = await importOptional(
      '@aws-sdk/client-lambda',
      () => import('./check-mappings.ts'),
    );
    return await checkMappings(context);
  } catch (error) {
    return { findings: catchAsFindings(error), checked: [] };
  }
}

async function loadAndCheckAlarms(context: DoctorContext): Promise<DoctorReport> {
  const { monitoring } = context.settings;
  if (monitoring?.alarms === undefined) return { findings: [], checked: [] };
  try {
    const { checkAlarms } = await importOptional(
      '@aws-sdk/client-cloudwatch',
      () => import('./check-alarms.ts'),
    );
    return await checkAlarms(context, monitoring);
  } catch (error) {
    return { findings: catchAsFindings(error), checked: [] };
  }
}

function listResources(settings: DoctorSettings): readonly string[] {
  const resources = {
    tables: Object.values(resolveTables(settings)).join(', '),
    bucket: resolveBucket(settings),
    targets: Object.keys(resolveTargets(settings)).join(', '),
  };
  return Object.entries(resources).flatMap(([kind, names]) => (names ? `${kind}: ${names}` : []));
}
