import { permanent, unavailable } from 'lanekeeper';

/** What the systems around the shop remember. It is part of the dump, because an upgrade doesn't reset them. */
export interface OutsideState {
  /** The payment provider's charges, each under its idempotency key. */
  readonly charges: Record<string, { readonly id: string; readonly order: string }>;
  /** The requests that fail. */
  broken: string[];
}

/** Stands for all the other systems that the shop calls, and lists the requests that they receive. */
export class Outside {
  readonly state: OutsideState;
  /** Takes longer than any job may run. */
  hang: () => Promise<unknown> = () => new Promise(() => {});
  readonly #requests: string[] = [];

  constructor(state: OutsideState = { charges: {}, broken: [] }) {
    this.state = state;
  }

  /** Receives a request such as `ship order-1`, and throws if that request is broken. */
  call(request: string, idempotencyKey?: string): void {
    this.#requests.push(idempotencyKey ? `${request} with ${idempotencyKey}` : request);
    if (this.state.broken.includes(request))
      throw new TypeError('account 7 of ada@example.com has no address');
  }

  /** Charges once for each idempotency key, and returns the payment's id. */
  charge(order: string, idempotencyKey: string): string {
    this.call(`charge ${order}`, idempotencyKey);
    const { charges } = this.state;
    charges[idempotencyKey] ??= { id: `payment-${Object.keys(charges).length + 1}`, order };
    return charges[idempotencyKey].id;
  }

  /** Asks a bank, which can be broken in three ways, for the rating of a loan. */
  async rate(loan: string): Promise<string> {
    this.call(`rate ${loan}`);
    const { broken } = this.state;
    if (broken.includes(`hang ${loan}`)) await this.hang();
    if (broken.includes(`be down ${loan}`)) throw unavailable('bank-down', 'the bank is down');
    if (broken.includes(`refuse ${loan}`)) throw permanent('no-rating', 'the bank has no rating');
    return 'good';
  }

  listPayments(order: string): string[] {
    return Object.values(this.state.charges).flatMap((each) =>
      each.order === order ? each.id : [],
    );
  }

  listRequests(pattern: RegExp): string[] {
    return this.#requests.filter((request) => pattern.test(request));
  }

  repair(request: string): void {
    this.state.broken = this.state.broken.filter((each) => each !== request);
  }
}
