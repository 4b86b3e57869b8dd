// The parts of a page that shows a list: its filters, which come from the list's declaration, and its pages.

import type { ComponentChildren } from 'preact';
import { useLocation } from 'preact-iso/router';
import type { FieldDescription } from '../../../operations/description.ts';
import type { Page } from '../../../operations/page.ts';
import { timeExample } from '../actions/inputs.tsx';
import { toAddress } from '../address.ts';
import type { ReadName, Request } from '../api.ts';
import { useOperation } from '../shell/source.ts';
import { Sentence } from './sentence.tsx';

/** A list's filters and its current page, which are both in the page's address. */
export interface ListAddress<Name extends ReadName> {
  readonly operation: Name;
  /** For `useRead`. */
  readonly request: Request<Name>;
  /** For an action on the whole list. Each filter is a key, even if it isn't set, so its dialog doesn't ask for it. */
  readonly filters: Omit<Request<Name>, 'after'>;
  /** Returns the address with these changes. Unless they include `after`, it leads to the first page. */
  toAddress(changes: Readonly<Record<string, string | undefined>>): string;
}

/**
 * @param options.fixed - the fields that the page decides, such as the queue whose page this is
 * @param options.prefix - tells apart the parameters of several lists on one page, as in `dead.group`. Without it, the
 * list gets all parameters that have no prefix, so that the server can refuse one that it doesn't know
 */
export function useListAddress<Name extends ReadName>(
  operation: Name,
  { fixed, prefix }: { fixed?: Partial<Request<Name>>; prefix?: string } = {},
): ListAddress<Name> {
  const { path, query } = useLocation();
  const start = prefix === undefined ? '' : `${prefix}.`;
  const own = Object.entries(query)
    .filter(([key, value]) => value !== '' && (start ? key.startsWith(start) : !key.includes('.')))
    .map(([key, value]) => [key.slice(start.length), value]);
  const request: Record<string, unknown> = { ...Object.fromEntries(own), ...fixed };
  const filters = useOperation(operation).fields.map(({ name }) => [name, request[name]]);
  return {
    operation,
    request: request as Request<Name>,
    filters: Object.fromEntries(filters),
    toAddress(changes) {
      const changed = Object.entries({ after: undefined, ...changes }).map(([key, value]) => [
        start + key,
        value,
      ]);
      return toAddress({
        ...query,
        ...Object.fromEntries(changed),
        kind: path.split('/')[2] ?? '',
      });
    },
  };
}

interface FiltersProps<Name extends ReadName> {
  readonly list: ListAddress<Name>;
  /** The values from which the user chooses, by the field's name. */
  readonly choices?: Partial<Record<keyof Request<Name>, readonly string[]>>;
  /** The fields that the page has fixed, or shows in its own way. */
  readonly omit?: readonly (keyof Request<Name>)[];
  /** Is called with the values of the fields whenever the user applies them, even if none has changed. */
  readonly onApply?: (filters: Readonly<Record<string, string | undefined>>) => void;
  /** The label of the button that applies the fields. @default "Filter" */
  readonly button?: string;
  readonly children?: ComponentChildren;
}

/** Shows an element for each field of the list's declaration. */
export function Filters<Name extends ReadName>({
  list,
  choices,
  omit = [],
  onApply,
  button = 'Filter',
  children,
}: FiltersProps<Name>) {
  const { route } = useLocation();
  const values = list.request as Readonly<Record<string, string | undefined>>;
  const fields = useOperation(list.operation)
    .fields.filter(({ name }) => !(omit as readonly string[]).includes(name))
    .map((field) => ({
      ...field,
      choices: choices?.[field.name as keyof typeof choices] ?? field.choices,
    }));
  // Apply all fields together, so that none shows a text that the list ignores.
  function apply(form: HTMLFormElement) {
    const data = new FormData(form);
    const filters = Object.fromEntries(
      fields.map(({ name }) => [name, data.get(name)?.toString() || undefined]),
    );
    route(list.toAddress(filters));
    onApply?.(filters);
  }
  return (
    <form
      class="filters"
      data-operation={list.operation}
      onSubmit={(event) => {
        event.preventDefault();
        apply(event.currentTarget);
      }}
      onChange={(event) => event.target instanceof HTMLSelectElement && apply(event.currentTarget)}
    >
      {children}
      {fields.map((field) => (
        <Filter
          key={`${field.name} ${values[field.name]}`}
          field={field}
          value={values[field.name]}
        />
      ))}
      {fields.some((field) => !field.choices) && <button type="submit">{button}</button>}
    </form>
  );
}

function Filter({ field, value = '' }: { field: FieldDescription; value: string | undefined }) {
  const { name, kind, label, help, choices } = field;
  if (choices === undefined)
    return (
      <label title={help}>
        <small>{label}</small>
        <input
          name={name}
          autocomplete="off"
          placeholder={kind === 'time' ? timeExample : field.initial}
          defaultValue={value}
        />
      </label>
    );
  // The address can also have a value that isn't offered, such as the name of a job that is no longer deployed.
  const all = [...new Set(['', ...choices, value])];
  return (
    <label title={help}>
      <small>{label}</small>
      <select name={name}>
        {all.map((choice) => (
          <option key={choice} value={choice} selected={choice === value}>
            {choice || 'All'}
          </option>
        ))}
      </select>
    </label>
  );
}

interface PagedProps<Name extends ReadName, Item> {
  readonly list: ListAddress<Name>;
  readonly page: Page<Item>;
  /** Shown only if the whole list is known to be empty, such as "No job matches." */
  readonly empty: string;
  /** Buttons or a remark for the footer. */
  readonly footer?: ComponentChildren;
  readonly children: (items: readonly Item[]) => ComponentChildren;
}

/** Shows a page inside a card, with the reasons why the list is incomplete, and the links to its other pages. */
export function Paged<Name extends ReadName, Item>({
  list,
  page,
  empty,
  footer,
  children,
}: PagedProps<Name, Item>) {
  const { items, next, incomplete } = page;
  const isFirst = (list.request as { after?: string }).after === undefined;
  return (
    <>
      {items.length > 0 ? (
        children(items)
      ) : (
        <p class="note">{describeEmptyPage(page, isFirst) ?? empty}</p>
      )}
      {incomplete.map((text) => (
        <p class="note amber" key={JSON.stringify(text)}>
          <Sentence text={text} />
        </p>
      ))}
      {(footer || next || !isFirst) && (
        <footer>
          {footer}
          <span class="end buttons">
            {!isFirst && (
              <a class="button" href={list.toAddress({})}>
                First page
              </a>
            )}
            {next && (
              <a class="button" href={list.toAddress({ after: next })}>
                Next page
              </a>
            )}
          </span>
        </footer>
      )}
    </>
  );
}

function describeEmptyPage(
  { next, incomplete }: Page<unknown>,
  isFirst: boolean,
): string | undefined {
  if (next !== undefined)
    return 'Nothing matches in this part of the list. The next page continues the search.';
  if (!isFirst) return 'The list has nothing more.';
  return incomplete.length > 0 ? 'Nothing matches in the part that could be read.' : undefined;
}
