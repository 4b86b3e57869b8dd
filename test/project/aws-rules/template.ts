// Reads the roles and the resource policies of a synthesized stack. Each resource's name is its logical id.

import type { Stack } from 'aws-cdk-lib';
import { mapValues } from '../../../lib/core/values/json.ts';
import { arn, env } from '../../infra/company-stacks.ts';
import { type ResourcePolicies, type Statement, toRoleArn } from './iam.ts';

type Resources = Readonly<Record<string, { readonly Type: string; readonly Properties?: object }>>;

export class ResolvedStack {
  readonly #stack: Stack;
  readonly #resources: Resources;

  constructor(stack: Stack, template: { readonly Resources?: Resources }) {
    this.#stack = stack;
    this.#resources = template.Resources ?? {};
  }

  /** Returns the text that a token of a construct stands for. */
  resolve(token: string | undefined): string {
    return String(this.#resolve(this.#stack.resolve(token)));
  }

  /** Returns the properties of all resources of a type such as `SQS::Queue`, with their `id` and `arn`. */
  list(type: string) {
    return Object.entries(this.#resources)
      .filter(([, { Type }]) => Type === `AWS::${type}`)
      .map(([id, { Properties }]) => ({
        ...Object(this.#resolve(Properties)),
        id,
        arn: this.#toArn(id),
      }));
  }

  listStatements(roleArn: string): readonly Statement[] {
    return [...this.list('IAM::Policy'), ...this.list('IAM::ManagedPolicy')]
      .filter(({ Roles }) => Roles.map(toRoleArn).includes(roleArn))
      .flatMap(({ PolicyDocument }) => PolicyDocument.Statement);
  }

  listResourcePolicies(): ResourcePolicies {
    const policies = ['S3::BucketPolicy', 'SQS::QueuePolicy', 'SNS::TopicPolicy']
      .flatMap((type) => this.list(type))
      .flatMap(({ Bucket, Queues, Topics, PolicyDocument }) =>
        (Topics ?? (Queues ?? [Bucket]).map((id: string) => this.#toArn(id))).map(
          (owner: string) => [owner, PolicyDocument.Statement],
        ),
      );
    const keys = this.list('KMS::Key').map((key) => [key.arn, key.KeyPolicy.Statement]);
    return Object.fromEntries([...policies, ...keys]);
  }

  #resolve(value: unknown): unknown {
    if (Array.isArray(value)) return value.map((item) => this.#resolve(item));
    if (typeof value !== 'object' || value === null) return value;
    const { Ref, 'Fn::Join': join, 'Fn::GetAtt': attribute } = Object(value);
    if (Ref) return this.#resolveRef(Ref);
    if (join) return join[1].map((part: unknown) => this.#resolve(part)).join(join[0]);
    if (attribute) return this.#resolveAttribute(attribute[0], attribute[1]);
    return mapValues(Object(value), (inner) => this.#resolve(inner));
  }

  #resolveRef(id: string): string {
    if (this.#resources[id]?.Type === 'AWS::SNS::Topic') return this.#toArn(id);
    return (
      { 'AWS::Partition': 'aws', 'AWS::Region': env.region, 'AWS::AccountId': env.account }[id] ??
      id
    );
  }

  #resolveAttribute(id: string, name: string): string {
    if (name === 'StreamArn') return `${this.#toArn(id)}/stream/2026-01-01T00:00:00.000`;
    return name.endsWith('Arn') ? this.#toArn(id) : id;
  }

  #toArn(id: string): string {
    const byType: Readonly<Record<string, string>> = {
      'AWS::DynamoDB::Table': arn('dynamodb', `table/${id}`),
      'AWS::Events::EventBus': arn('events', `event-bus/${id}`),
      'AWS::Events::Rule': arn('events', `rule/${id}`),
      'AWS::IAM::Role': toRoleArn(id),
      'AWS::KMS::Key': arn('kms', `key/${id}`),
      'AWS::Lambda::EventSourceMapping': arn('lambda', `event-source-mapping:${id}`),
      'AWS::Lambda::Function': arn('lambda', `function:${id}`),
      'AWS::Logs::LogGroup': arn('logs', `log-group:${id}:*`),
      'AWS::S3::Bucket': `arn:aws:s3:::${id}`,
      'AWS::SNS::Topic': arn('sns', id),
      'AWS::SQS::Queue': arn('sqs', id),
    };
    return byType[this.#resources[id]?.Type ?? ''] ?? id;
  }
}
