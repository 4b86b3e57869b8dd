import { formatFailure } from '../../../../core/failures/error-names.ts';
import type { FailureText } from '../../../../core/failures/failure-text.ts';
import { nameError } from '../../../../core/stored/error-names.ts';
import { Json } from './json.tsx';

export function FailureMessage({ failure }: { failure: FailureText }) {
  const name = nameError(failure);
  return (
    <div class="failure">
      <b class="red">
        <code class="red">{name}</code> {formatFailure(failure).slice(`${name}: `.length)}
      </b>
      {Object.keys(failure.facts).length > 0 && <Json value={failure.facts} />}
    </div>
  );
}
