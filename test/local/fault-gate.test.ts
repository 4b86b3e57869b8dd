import { describe, expect, it } from 'vitest';
import { FaultGate } from '../../lib/local/faults/fault-gate.ts';
import { FaultInjector } from '../../lib/local/faults/faults.ts';
import { VirtualClock } from '../../lib/local/time/virtual-clock.ts';
import { testTime } from '../support/job-rows.ts';
import { flushPromises } from '../support/sqs-events.ts';

function createGate() {
  const faults = new FaultInjector(new VirtualClock(testTime(0)));
  const activity = { count: 0 };
  const gate = new FaultGate('work', 1, faults, activity);
  const log: string[] = [];
  return {
    gate,
    faults,
    activity,
    log,
    /** Makes a step, and logs the name once the gate has let it through. */
    pass: (name: string): void => {
      void gate.pass([], 'before').then(() => log.push(name));
    },
    fireAlarm: (name: string): void => gate.fireAlarm(() => log.push(name)),
    freeze: () => faults.freeze({ step: gate.steps + 1, functionName: 'work', worker: 1 }),
  };
}

/** Lets waiting calls continue, but not yet the delayed alarms. */
const flushMicrotasks = async (): Promise<void> => {
  for (let i = 0; i < 10; i++) await Promise.resolve();
};

describe('a fault gate', () => {
  it('lets calls and alarms through while it is open, and counts the calls as steps', async () => {
    const { gate, log, pass, fireAlarm } = createGate();

    pass('call');
    fireAlarm('alarm');
    await flushPromises();

    expect(gate.state).toBe('open');
    expect(gate.steps).toBe(1);
    expect(log.toSorted()).toEqual(['alarm', 'call']);
  });

  it('blocks calls and alarms while frozen, and resumes the calls first after a thaw', async () => {
    const { gate, log, pass, fireAlarm, freeze } = createGate();
    const frozen = freeze();
    pass('call 1');
    fireAlarm('alarm 1');
    pass('call 2');
    fireAlarm('alarm 2');
    await flushPromises();
    expect(gate.state).toBe('frozen');
    expect(log).toEqual([]);

    frozen.thaw();
    await flushPromises();

    expect(log).toEqual(['call 1', 'call 2', 'alarm 1', 'alarm 2']);
  });

  it('blocks delayed alarms again if it freezes a second time', async () => {
    const { gate, log, pass, fireAlarm, freeze } = createGate();
    const first = freeze();
    pass('call 1');
    fireAlarm('alarm');
    await flushPromises();

    const second = freeze();
    first.thaw();
    await flushMicrotasks();
    pass('call 2');
    await flushPromises();
    expect(gate.state).toBe('frozen');
    expect(log).toEqual(['call 1']);
    second.thaw();
    await flushPromises();

    expect(log).toEqual(['call 1', 'call 2', 'alarm']);
  });

  it.each(['open', 'suspended', 'frozen'] as const)(
    'lets nothing through after it is killed while %s, and notifies its listeners once',
    async (state) => {
      const { gate, log, pass, fireAlarm, freeze } = createGate();
      gate.onKill(() => log.push('died'));
      if (state === 'frozen') freeze();
      if (state === 'suspended') gate.suspend();
      if (state !== 'open') pass('call before');
      if (state !== 'open') fireAlarm('alarm before');
      await flushPromises();

      gate.kill();
      gate.kill();
      gate.resume();
      gate.thaw();
      gate.suspend();
      pass('call after');
      fireAlarm('alarm after');
      await flushPromises();

      expect(gate.state).toBe('dead');
      expect(log).toEqual(['died']);
    },
  );

  it('does not notify a listener that has unsubscribed', () => {
    const { gate, log } = createGate();
    const unsubscribe = gate.onKill(() => log.push('died'));

    unsubscribe();
    gate.kill();

    expect(log).toEqual([]);
  });

  it('stays frozen when a new invocation starts', async () => {
    const { gate, log, pass, freeze } = createGate();
    freeze();
    pass('call');
    await flushPromises();

    gate.suspend();
    gate.resume();
    await flushPromises();

    expect(gate.state).toBe('frozen');
    expect(log).toEqual([]);
  });

  it('counts calls, alarms and thaws as activity', async () => {
    const { activity, pass, fireAlarm, freeze } = createGate();
    const countsAsActivity = async (action: () => void): Promise<boolean> => {
      const before = activity.count;
      action();
      await flushPromises();
      return activity.count > before;
    };

    expect(await countsAsActivity(() => pass('call'))).toBe(true);
    expect(await countsAsActivity(() => fireAlarm('alarm'))).toBe(true);
    const frozen = freeze();
    pass('frozen call');
    await flushPromises();
    expect(await countsAsActivity(() => frozen.thaw())).toBe(true);
  });
});
