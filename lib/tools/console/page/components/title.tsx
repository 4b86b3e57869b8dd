import type { ComponentChildren } from 'preact';
import { useEffect } from 'preact/hooks';

interface TitleProps {
  readonly text: string;
  /** The pages above this one, with their addresses. */
  readonly trail?: readonly (readonly [label: string, address?: string])[];
  readonly children?: ComponentChildren;
}

/** The heading of a page, which also names the browser's tab. */
export function Title({ text, trail = [], children }: TitleProps) {
  useEffect(() => {
    document.title = `${text} · lanekeeper`;
  }, [text]);
  return (
    <div class="title">
      <h1>
        {trail.map(([label, address]) => (
          <small key={label}>{address ? <a href={address}>{label}</a> : label} / </small>
        ))}
        {text}
      </h1>
      {children}
    </div>
  );
}
