// This is not part of json.ts, because `canonicalize` is CommonJS, which bundlers include even if it is unused.
import canonicalize from 'canonicalize';

/**
 * Formats JSON with sorted keys and without white space (RFC 8785), so that equal values have equal hashes. A user's
 * value must pass `checkValue` first.
 */
// The package's types describe an ES module, in which the function would be the field `default`.
export const canonicalJson = canonicalize as unknown as (value: unknown) => string;
