import { createHandler } from '../../../../lib/aws/index.ts';
import { defineAudit } from './jobs.ts';

export const handler = createHandler(defineAudit(process.env['CONSUMER'] ?? 'audit'));
