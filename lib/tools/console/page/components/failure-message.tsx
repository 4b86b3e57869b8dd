import type { FailureText } from '../../../../core/failures/failure-text.ts';
import { Json } from './json.tsx';

export function FailureMessage({ failure: { code, message, facts } }: { failure: FailureText }) {
  return (
    <div class="failure">
      <b class="red">
        <code class="red">{code}</code> {message}
      </b>
      {Object.keys(facts).length > 0 && <Json value={facts} />}
    </div>
  );
}
