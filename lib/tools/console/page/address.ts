import { useLocation } from 'preact-iso/router';

/** A page and its parameters. Every `LinkTarget` of `lib/tools/operations` is one. */
interface Page {
  readonly kind: string;
  readonly [parameter: string]: string | undefined;
}

/**
 * Returns the address of a page, such as `/<token>/jobs?status=failed`. A link to a page without parameters needs only its
 * name.
 */
export function toAddress({ kind, ...query }: Page): string {
  const entries = Object.entries(query).filter(([, value]) => value !== undefined);
  const url = new URL(`${kind}?${new URLSearchParams(entries as string[][])}`, location.href);
  return url.pathname + url.search;
}

/** Returns the parameters of the current address. */
export function useQuery<Name extends string>(): Readonly<Partial<Record<Name, string>>> {
  return useLocation().query as Partial<Record<Name, string>>;
}
