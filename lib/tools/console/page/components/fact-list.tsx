import { formatText, type Text } from '../../../operations/text.ts';
import { Sentence } from './sentence.tsx';

/** Shows each fact as an item of a list, as the command line does. */
export function FactList({ facts = [] }: { facts: readonly Text[] | undefined }) {
  if (facts.length === 0) return null;
  return (
    <ul class="fact-list">
      {facts.map((fact) => (
        <li key={formatText(fact)}>
          <Sentence text={fact} />
        </li>
      ))}
    </ul>
  );
}
