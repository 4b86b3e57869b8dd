/*
 * Evaluates the alarms of a template as CloudWatch does (user guide, "Evaluating an alarm" and "Using metric math").
 * It throws on anything that it doesn't know, so an alarm can't pass a test because a part of it was ignored.
 */
import type { Template } from 'aws-cdk-lib/assertions';
import { canonicalJson } from '../../lib/core/values/canonical-json.ts';
import { type Alarm, listAlarms, type MetricStat } from './alarms.ts';

/** The value of a dimension is text, or a reference in a template. */
type Dimensions = Readonly<Record<string, unknown>>;

/** A value in one period, or `undefined` without data. */
type Value = number | undefined;

export class CloudWatch {
  readonly #alarms: readonly Alarm[];
  readonly #points = new Map<string, { time: number; value: number }[]>();

  constructor(template: Template) {
    this.#alarms = listAlarms(template);
  }

  put(namespace: string, name: string, dimensions: Dimensions, time: number, value: number): void {
    const key = canonicalJson([namespace, name, dimensions] as never);
    const points = this.#points.get(key) ?? [];
    points.push({ time, value });
    this.#points.set(key, points);
  }

  /** Extracts the metrics from a log line in the embedded format. */
  putLine(text: string): void {
    const line = JSON.parse(text);
    for (const { Namespace, Dimensions, Metrics } of line._aws.CloudWatchMetrics)
      for (const keys of Dimensions as string[][]) {
        const dimensions = Object.fromEntries(keys.map((key) => [key, line[key]]));
        for (const { Name } of Metrics)
          this.put(Namespace, Name, dimensions, line._aws.Timestamp, line[Name]);
      }
  }

  /**
   * Returns the names of the alarms that fire at this time. Their last period ends then.
   *
   * @param lookBack - how many older periods may stand in for those without data. AWS doesn't promise a number. It is 2
   * in the examples of "How alarm state is evaluated when data is missing"
   */
  listFiring(now: number, lookBack = 2): string[] {
    return this.#alarms
      .filter((alarm) => this.#fires(alarm, now, lookBack))
      .map((each) => each.AlarmName);
  }

  #fires(alarm: Alarm, now: number, lookBack: number): boolean {
    const { AlarmName, AlarmDescription, AlarmActions, OKActions, ...condition } = alarm;
    const { Metrics, Threshold, ComparisonOperator, TreatMissingData, ...periods } = condition;
    const { EvaluationPeriods, DatapointsToAlarm, ...unknown } = periods;
    refuseAny(unknown);
    const compare = choose(ComparisonOperator, {
      GreaterThanOrEqualToThreshold: (value: number) => value >= Threshold,
      LessThanThreshold: (value: number) => value < Threshold,
    });
    const isMissingBreaching = choose(TreatMissingData, { breaching: true, notBreaching: false });
    const present = Array.from({ length: EvaluationPeriods + lookBack }, (_, age) =>
      this.#evaluate(Metrics, now, age),
    ).filter((value) => value !== undefined);
    const values = Array.from({ length: EvaluationPeriods }, (_, index) => present[index]);
    const breaching = values.filter((value) =>
      value === undefined ? isMissingBreaching : compare(value),
    );
    return breaching.length >= DatapointsToAlarm;
  }

  /** @param age - 0 for the last period, 1 for the one before it */
  #evaluate(queries: Alarm['Metrics'], now: number, age: number): Value {
    const inputs: Record<string, Value> = {};
    let expression = '';
    for (const { Id, Expression, MetricStat, ReturnData = true, ...unknown } of queries) {
      refuseAny(unknown);
      if (MetricStat && !ReturnData) inputs[Id] = this.#aggregate(MetricStat, now, age);
      else if (Expression && ReturnData && expression === '') expression = Expression;
      else throw new Error(`${Id} is neither an input nor the only expression`);
    }
    return calculate(expression, inputs);
  }

  #aggregate({ Metric, Stat, Period, ...unknown }: MetricStat, now: number, age: number): Value {
    refuseAny(unknown);
    const dimensions = Object.fromEntries(
      Metric.Dimensions.map(({ Name, Value }) => [Name, Value]),
    );
    const key = canonicalJson([Metric.Namespace, Metric.MetricName, dimensions] as never);
    const end = now - age * Period * 1_000;
    const values = (this.#points.get(key) ?? [])
      .filter(({ time }) => time > end - Period * 1_000 && time <= end)
      .map(({ value }) => value);
    const combine = choose(Stat, { Sum: (a: number, b: number) => a + b, Maximum: Math.max });
    return values.length === 0 ? undefined : values.reduce((a, b) => combine(a, b));
  }
}

/** Knows `FILL` with 0, `+`, `-` and `IF` with `>` or `>=`. In a sum, a missing value counts as 0, unless all are missing. */
function calculate(expression: string, inputs: Readonly<Record<string, Value>>): Value {
  const [, filled] = /^FILL\((.+), 0\)$/.exec(expression) ?? [];
  if (filled !== undefined) return calculate(filled, inputs) ?? 0;
  const values = expression.split(' + ').flatMap((term) => calculateIf(term, inputs) ?? []);
  return values.length === 0 ? undefined : values.reduce((a, b) => a + b);
}

function calculateIf(expression: string, inputs: Readonly<Record<string, Value>>): Value {
  const [, id, operator, limit, ifTrue = '', ifFalse = ''] =
    /^IF\((\w+) (>=?) (\d+), ([^,]+), ([^,]+)\)$/.exec(expression) ?? [];
  if (id === undefined) return calculateOperand(expression, inputs);
  const value = choose(id, inputs);
  if (value === undefined) return undefined;
  const holds = operator === '>' ? value > Number(limit) : value >= Number(limit);
  return calculateOperand(holds ? ifTrue : ifFalse, inputs);
}

function calculateOperand(expression: string, inputs: Readonly<Record<string, Value>>): Value {
  if (/^\d+$/.test(expression)) return Number(expression);
  const [, name = expression, subtrahend = 0] = /^(\w+) - (\d+)$/.exec(expression) ?? [];
  const value = choose(name, inputs);
  return value === undefined ? undefined : value - Number(subtrahend);
}

function choose<Choice>(name: string, choices: Readonly<Record<string, Choice>>): Choice {
  if (!Object.hasOwn(choices, name)) throw new Error(`the test doesn't know "${name}"`);
  return choices[name] as Choice;
}

function refuseAny(properties: object): void {
  const names = Object.keys(properties);
  if (names.length > 0) throw new Error(`the test doesn't know ${names.join(', ')}`);
}
