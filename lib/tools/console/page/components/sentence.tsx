import { assertNever } from '../../../../core/assert-never.ts';
import type { Text, TextPart } from '../../../operations/text.ts';
import { toAddress } from '../address.ts';
import { Time } from './time.tsx';

export function Sentence({ text }: { text: Text }) {
  return <>{text.map(renderPart)}</>;
}

function renderPart(part: TextPart) {
  if (typeof part === 'string') return part;
  switch (part.kind) {
    case 'code':
      return <code>{part.text}</code>;
    case 'link':
      return <a href={toAddress(part.to)}>{part.text}</a>;
    case 'time':
      return <Time time={part.time} />;
    default:
      return assertNever(part);
  }
}
