import { mapValues } from '../../lib/core/values/json.ts';

/** Fills in the variables of a manifest, as Terraform would. `findValue` gets a path such as `queues.job-pay.url`. */
export function fillPlaceholders(
  variables: Readonly<Record<string, string>>,
  findValue: (path: string) => string,
): Record<string, string> {
  return mapValues(variables, (text) =>
    text.replaceAll(/\$\{(.*?)\}/g, (_, path) => findValue(path)),
  );
}
