import { parseForeignJson } from '../../../../core/values/json.ts';
import type { ActionOutcome, Preview } from '../../../operations/action.ts';

/** A change that the user can ask for, with the state that the page showed when they clicked. */
export interface Action {
  /** Such as "Cancel". The dialog shows it until the preview is there. */
  readonly label: string;
  readonly fields?: readonly Field[];
  /** Whether a deployment records a reason with it. */
  readonly takesReason?: boolean;
  /** Returns what the action would do, without changing anything. Like `apply`, it throws if a value is invalid. */
  preview(values: Values): Promise<Preview>;
  apply(values: Values, reason: string | undefined): Promise<ActionOutcome>;
}

export type Field = { readonly name: string; readonly label: string; readonly initial: string } & (
  | { readonly kind: 'text' | 'json' }
  | { readonly kind: 'choice'; readonly choices: readonly string[] }
);

/** The text in each field, by its name. */
export type Values = Readonly<Record<string, string>>;

/** Creates the field for a flag, whose value is `no` until the user chooses `yes`. */
export function createYesOrNoField(name: string, label: string): Field {
  return { kind: 'choice', name, label, choices: ['no', 'yes'], initial: 'no' };
}

export function parseJsonField(text = ''): unknown {
  try {
    return parseForeignJson(text);
  } catch (error) {
    throw new Error(`This is not JSON yet. ${(error as Error).message}`);
  }
}
