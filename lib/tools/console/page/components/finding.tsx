import type { ComponentChildren } from 'preact';
import type { Text } from '../../../operations/text.ts';
import type { Look } from './looks.ts';
import { Sentence } from './sentence.tsx';

interface FindingProps {
  readonly look: Look;
  readonly title: Text;
  readonly detail: Text;
  readonly buttons?: ComponentChildren;
  readonly children?: ComponentChildren;
}

/** An item of a list, such as an alert or a dead letter: an icon, a title, a sentence and buttons. */
export function Finding({ look, title, detail, buttons, children }: FindingProps) {
  return (
    <li class="finding">
      <span class={`badge ${look.tone}`}>
        <look.Icon />
      </span>
      <div class="text">
        <b>
          <Sentence text={title} />
        </b>
        <p>
          <Sentence text={detail} />
        </p>
        {children}
      </div>
      {buttons && <div class="buttons">{buttons}</div>}
    </li>
  );
}
