import { onAws } from '../../../lib/aws/index.ts';
import { fifoHandler, permanent } from '../../../lib/index.ts';

/** Parks the group of the first message, and accepts all messages from then on. */
let hasFailed = false;

export const handler = fifoHandler(
  {
    parse: String,
    poison: 'park',
    inbox: true,
    async handle() {
      if (hasFailed) return undefined;
      hasFailed = true;
      throw permanent('out-of-stock', 'the item is out of stock');
    },
  },
  onAws(),
);
