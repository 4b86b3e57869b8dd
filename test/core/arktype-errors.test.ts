import { type } from 'arktype';
import { type as type2 } from 'arktype-2';
import { describe, expect, it } from 'vitest';
import { redactMessage } from '../../lib/core/failures/failure-text.ts';
import { formatIssues, runSchema } from '../../lib/core/values/schema.ts';
import { catchError } from '../support/catch-error.ts';

const secret = 'sk_live_42';

describe.each([
  ['ArkType 3', type],
  ['ArkType 2', type2 as unknown as typeof type],
])('an error of %s', (_, define) => {
  it.each([
    ['a transform', define('string').pipe.try((text) => BigInt(text))],
    ['its JSON parser', define('string.json.parse')],
  ])("doesn't quote a value that %s has refused", async (_, field) => {
    const { issues = [] } = await runSchema(define({ token: field }), { token: secret });

    expect(formatIssues(issues)).toMatch(/^token: /);
    expect(formatIssues(issues)).not.toContain(secret);
  });

  it("loses the value if the user's code throws it", () => {
    const token = define('string').narrow((actual, context) =>
      context.reject({ expected: 'known', actual }),
    );
    const error = catchError(() => define({ token }).assert({ token: secret }));

    expect(error.message).toContain(secret);
    expect(redactMessage(error)).toMatch(/^token: (token )?must be known$/);
  });
});
