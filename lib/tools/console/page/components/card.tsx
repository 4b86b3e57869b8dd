import type { ComponentChildren } from 'preact';

interface CardProps {
  readonly title: string;
  /** A remark beside the title. */
  readonly note?: ComponentChildren;
  /** A link or buttons at the right edge. */
  readonly end?: ComponentChildren;
  readonly children?: ComponentChildren;
}

export function Card({ children, ...heading }: CardProps) {
  return (
    <section class="card">
      <Heading {...heading} />
      {children}
    </section>
  );
}

export function Heading({ title, note, end }: Omit<CardProps, 'children'>) {
  return (
    <div class="heading">
      <h2>{title}</h2>
      {note && <small>{note}</small>}
      {end && <div class="end buttons">{end}</div>}
    </div>
  );
}
