import { describe, expect, it } from 'vitest';
import { classifyError } from '../../../lib/core/failures/classify-error.ts';
import { identifyError } from '../../../lib/core/stored/error-ids.ts';
import { httpFailure, transient } from '../../../lib/index.ts';

const identify = (error: unknown): string => identifyError(classifyError(error).failure);

const countIds = (template: string, values: readonly unknown[]): number =>
  new Set(values.map((value) => identify(new Error(template.replaceAll('%', `${value}`))))).size;

describe('errors that need different repairs get different ids', () => {
  it.each([
    ['Request failed with status code %', 400, 503],
    ['Response code %', 404, 410],
    ['HTTP error! status: %', 401, 500],
    ['HTTP %', 302, 451],
    ['Server responded with a status of %', 400, 503],
    ['Request failed %', 400, 503],
    ['Unexpected response %', 400, 503],
    ['Status code was %', 400, 503],
    ['{"httpStatusCode":%}', 400, 503],
    ['http_status=%', 520, 529],
    ['HTTP/1.1 %', 400, 502],
    ['% from the carrier', 401, 500],
    ['% status code (no body)', 400, 429],
    ['Failed to fetch the label of order 17: %', 404, 500],
    ['the request failed (%)', 403, 502],
    ['[%] the request failed', 403, 502],
    ['the carrier responded with %.', 422, 504],
    ['POST https://crm.example/orders/17 returned %', 409, 500],
    ['the CRM said {"statusCode":%,"requestId":"a17"}', 400, 503],
    ['the CRM said {"code":%,"requestId":"a17"}', 21211, 21614],
    ['upload failed, status=%, order=17', 413, 507],
    ['the query failed with SQLSTATE %', '23505', '42P01'],
    ['SQLSTATE[%]', '23000', 'HY000'],
    ['MySQL error %', 1062, 1452],
    ["Can't create the table (errno: %)", 150, 121],
    ['the database answered %', 'ORA-00001', 'ORA-12170'],
    ['Prisma failed with error code %', 'P2002', 'P2025'],
    ['the gRPC call failed with code %', 3, 7],
    ['the mail was refused with SMTP %', 451, 550],
    ['ffmpeg exited with code %', 1, 137],
    ['Command failed with exit code %: convert a17.png', 1, 127],
    ['exit status %', 1, 2],
    ['pandoc exited with %', 1, 137],
    ['% refused the request', 'S3', 'EC2'],
    ['\nInvalid `prisma.user.create()` invocation:\n\n\n%', 'Unique constraint failed', 'No table'],
  ])('%j', (template, ...values) => {
    expect(countIds(template, values)).toBe(2);
  });

  it('also if they have the same code', () => {
    const refuse = (message: string) => identify(transient('carrier-refused', message));

    expect(refuse('order 1 got the status 400')).not.toBe(refuse('order 1 got the status 503'));
    expect(refuse('order 1 got the status 400')).toBe(refuse('parcel 2 has the status 400'));
  });

  it("also if only the server's explanation has the code", () => {
    const response = new Response(null, { status: 400 });
    const refuse = (code: number) =>
      identify(httpFailure(response, { detail: `{"code":${code}}` }));

    expect(refuse(21211)).not.toBe(refuse(21614));
  });
});

describe('one bug keeps one id, whatever the number in its message', () => {
  const numbers = Array.from({ length: 600 }, (_, index) => index);

  it.each([
    'order % has no total',
    'invoice #% has no total',
    'row % is malformed',
    'Order not found: %',
    'No product with code 10%',
    '{"code":"A%","message":"not found"}',
    'GET https://crm.example/products?code=%5 is too slow',
    'Sync error #%',
    'could not import rows[%].price',
    'a batch with % items is too large',
    'expected 10 rows, got %',
    'parse error %:7',
    'INV-00% has no total',
    'A% has no total',
    'ord_%x has no total',
    'no customer 01KJKB3Q00BW75271WCD5R9%',
    'no customer: %e8400-e29b-41d4-a716-446655440000',
    'no customer for c%@example.com',
    'Unexpected token in JSON at position % (line 1 column %)',
    'timeout of %ms exceeded',
    'the query was too slow (% ms)',
    'connect failed for 10.0.%.7:%',
    'nothing listens on port %',
    '2026-03-02T00:10:12.%Z is in the past',
    'the amount is too high: %.50',
    'the zip code 90% is unknown',
    'the coupon code SAVE% has expired',
    "Duplicate entry '%' for key 'PRIMARY'",
    'Key (id)=(7%) already exists',
    'ORA-00001: unique constraint (SHOP.SYS_C00%) violated',
    '5 NOT_FOUND: no document orders/%',
    'order % failed with status code 503',
    'GET https://crm.example/status/% failed',
    'S3 has no object labels/%.pdf',
  ])('%j', (template) => {
    expect(countIds(template, numbers)).toBe(1);
  });
});
