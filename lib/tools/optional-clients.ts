import { explainImportError } from '../aws/clients.ts';
import { listMissingClients } from '../plan/own-files.ts';

/**
 * Handles the failed import of one client by naming all that are missing. A command learns only step by step which of
 * them it needs, so the user would otherwise have to install them one at a time.
 *
 * @throws Failure `package-missing`, or `cause` if that is another error
 */
export function explainMissingClients(cause: unknown): never {
  return explainImportError(cause, listMissingClients());
}
