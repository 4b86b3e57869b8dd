// An app that only submits jobs needs neither of these packages, but its bundler still finds their imports. Each bundler
// treats a missing package differently:
// - esbuild and webpack build the app only if the import is directly inside a `try`.
// - Turbopack needs the comment `turbopackOptional`.
// - Next.js with webpack puts an empty module in its place.
// - Vite puts a module in its place that throws "Could not resolve".

import { explainImportError, missingPackageFailure } from '../clients.ts';

/** @throws Failure `package-missing` */
export async function importSnsSdk() {
  const names = ['@aws-sdk/client-sns'];
  try {
    const { PublishBatchCommand, SNSClient } = await import(
      /* turbopackOptional: true */ '@aws-sdk/client-sns'
    );
    if (SNSClient !== undefined) return { PublishBatchCommand, SNSClient };
  } catch (error) {
    explainImportError(error, names);
  }
  throw missingPackageFailure(names);
}

/** @throws Failure `package-missing` */
export async function importEventBridgeSdk() {
  const names = ['@aws-sdk/client-eventbridge'];
  try {
    const { EventBridgeClient, PutEventsCommand } = await import(
      /* turbopackOptional: true */ '@aws-sdk/client-eventbridge'
    );
    if (EventBridgeClient !== undefined) return { EventBridgeClient, PutEventsCommand };
  } catch (error) {
    explainImportError(error, names);
  }
  throw missingPackageFailure(names);
}
