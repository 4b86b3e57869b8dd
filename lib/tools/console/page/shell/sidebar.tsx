import { Search } from 'lucide-preact';
import { useEffect, useRef } from 'preact/hooks';
import { useLocation } from 'preact-iso/router';
import { toAddress } from '../address.ts';
import { pages } from '../pages.tsx';
import { useSource } from './source.ts';

export function Sidebar({ current, onSkip }: { current: string; onSkip(): void }) {
  const source = useSource();
  return (
    <nav class="sidebar" aria-label="Pages">
      <div>
        <button type="button" class="skip" onClick={onSkip}>
          Skip to the page
        </button>
        <a class="brand" href="overview">
          <img src="logo.svg" alt="" width="24" height="24" />
          lanekeeper
        </a>
        <SearchField />
        <div class="menu">
          {pages.map(
            ({ name, menu, needs }) =>
              menu &&
              (!needs || source[needs]) && (
                <a key={name} href={name} aria-current={name === current ? 'page' : undefined}>
                  <menu.Icon />
                  {menu.label}
                </a>
              ),
          )}
        </div>
      </div>
    </nav>
  );
}

function SearchField() {
  const { route } = useLocation();
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    function focusOnSlash(event: KeyboardEvent) {
      const isTyping = (event.target as Element).matches('input, textarea, select');
      if (event.key !== '/' || isTyping || event.ctrlKey || event.metaKey) return;
      event.preventDefault();
      input.current?.focus();
      input.current?.select();
    }
    addEventListener('keydown', focusOnSlash);
    return () => removeEventListener('keydown', focusOnSlash);
  }, []);
  function submit(event: Event) {
    event.preventDefault();
    const text = input.current?.value ?? '';
    if (text !== '') route(toAddress({ kind: 'search', text }));
  }
  return (
    <search>
      <form class="search" onSubmit={submit}>
        <Search />
        <input
          ref={input}
          placeholder="Key, group or ID"
          aria-label="Search for a key, group or ID"
          aria-keyshortcuts="/"
        />
        <kbd>/</kbd>
      </form>
    </search>
  );
}
