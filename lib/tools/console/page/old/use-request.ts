import { useRef, useState } from 'preact/hooks';

interface Request<Result> {
  readonly result?: Result | undefined;
  readonly error?: Error | undefined;
  readonly isBusy: boolean;
  /** Sends the request. Does nothing while an earlier request is still running. */
  start(send: () => Promise<Result>): void;
}

/** A request that only a click sends, and that never repeats by itself. */
export function useRequest<Result>(): Request<Result> {
  const [state, setState] = useState<Omit<Request<Result>, 'start'>>({ isBusy: false });
  // We also keep this flag in a ref, because `state` changes only with the next render, and a second click can come
  // before that.
  const isBusy = useRef(false);
  function finish(outcome: { readonly result: Result } | { readonly error: Error }) {
    isBusy.current = false;
    setState({ ...outcome, isBusy: false });
  }
  return {
    ...state,
    start(send) {
      if (isBusy.current) return;
      isBusy.current = true;
      setState({ result: state.result, isBusy: true });
      send().then(
        (result) => finish({ result }),
        (error: Error) => finish({ error }),
      );
    },
  };
}
