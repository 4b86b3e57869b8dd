/** Matches a string, with the colon after it if it is a key, or else a number or a keyword. */
const token = /("(?:[^"\\]|\\.)*":?|-?\d[\d.e+-]*|true|false|null)/;

/** A larger value gets no colours, because each token is an element. */
const maxColouredLength = 20_000;

export function Json({ value }: { value: unknown }) {
  const text = JSON.stringify(value, undefined, 2) ?? '';
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard can scroll a long value only with the focus
    <pre class="json" tabIndex={0}>
      {text.length > maxColouredLength ? text : text.split(token).map(colourToken)}
    </pre>
  );
}

/** `split` puts the tokens at the odd indexes. */
function colourToken(part: string, index: number) {
  if (index % 2 === 0 || part.endsWith(':')) return part;
  return <span class={part.startsWith('"') ? 'green' : 'blue'}>{part}</span>;
}
