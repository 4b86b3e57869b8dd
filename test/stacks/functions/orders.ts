import { onAws } from '../../../lib/aws/index.ts';
import { fifoHandler } from '../../../lib/index.ts';

export const handler = fifoHandler(
  {
    parse: String,
    inbox: true,
    async handle() {},
  },
  onAws(),
);
