import { fatal, settingFailure } from '../core/failures/failure.ts';

/** The values of `LANEKEEPER_EMULATOR`. */
export const emulators = ['localstack', 'ministack'] as const;
export type Emulator = (typeof emulators)[number];

/**
 * Returns the emulator for which the app is synthesized, or undefined for AWS.
 * @throws Failure `setting-invalid` for an unknown name, and `settings-conflict` if the stack would go to AWS
 */
export function readEmulator(): Emulator | undefined {
  const name = process.env['LANEKEEPER_EMULATOR'];
  if (!name) return undefined;
  const emulator = emulators.find((known) => known === name);
  if (emulator === undefined)
    throw settingFailure(
      `LANEKEEPER_EMULATOR must be ${emulators.join(' or ')}, got ${JSON.stringify(name)}`,
    );
  if (!hasCustomEndpoint())
    throw fatal(
      'settings-conflict',
      `LANEKEEPER_EMULATOR is ${name}, but AWS_ENDPOINT_URL is not set, so a stack that is built for an emulator would be deployed to real AWS. Set both variables for an emulator, or neither for AWS`,
    );
  return emulator;
}

export function hasCustomEndpoint(): boolean {
  return Boolean(process.env['AWS_ENDPOINT_URL']);
}
