const surrogate = /[\ud800-\udfff]/;

/** DynamoDB and S3 sort strings by their UTF-8 bytes, unlike JavaScript. */
export function compareUtf8(a: string, b: string): number {
  // Only surrogates sort differently, and encoding would slow down each query of a large partition.
  if (!surrogate.test(a) && !surrogate.test(b)) return Number(a > b) - Number(a < b);
  return Buffer.compare(Buffer.from(a), Buffer.from(b));
}
