/** Lists a tenant's keys and shows their values as text. Its login is kept only while this is shown. */
import type { ComponentChildren } from 'preact';
import { useCallback, useEffect, useState } from 'preact/hooks';
import { roughSize, roughTime } from '../meta/admin/format.ts';
import type { KeyListRequest, ListedKey, Page, ValueRow } from '../meta/http/key-routes.ts';
import { useCluster } from './cluster-context.ts';
import { Fault, textOf } from './dialog.tsx';
import { PlainTable } from './table.tsx';
import { Card } from './card.tsx';

/** `run` changes with each submit, so that a repeated search starts again. */
type Search = Omit<KeyListRequest, 'cursor'> & { readonly run: number };

export function KeyBrowser() {
  const [search, setSearch] = useState<Search>();
  const submit = (event: Event & { readonly currentTarget: HTMLFormElement }) => {
    event.preventDefault();
    const form = new FormData(event.currentTarget);
    const [login, secret, pattern] = ['login', 'secret', 'pattern'].map((name) =>
      textOf(form, name),
    );
    setSearch({ login, secret, pattern: pattern || '*', run: (search?.run ?? 0) + 1 });
  };
  return (
    <Card title="Browse keys">
      <form class="line" onSubmit={submit}>
        <label>
          Login
          <input
            name="login"
            type="text"
            required
            placeholder="tenant or tenant:user"
            autocomplete="off"
          />
        </label>
        <label>
          Secret
          <input name="secret" type="password" required autocomplete="off" />
        </label>
        <label class="wide">
          Pattern
          <input name="pattern" type="text" class="key" placeholder="*" spellcheck={false} />
        </label>
        <button type="submit">Browse</button>
      </form>
      {search === undefined ? (
        <p class="quiet">
          Keys and values need the tenant's own login. Nothing can be changed here.
        </p>
      ) : (
        <Keys key={search.run} {...{ search }} />
      )}
    </Card>
  );
}

function Keys({ search: { login, secret, pattern } }: { readonly search: Search }) {
  const { api } = useCluster();
  const [opened, setOpened] = useState<ListedKey>();
  const load = useCallback(
    async (cursor: string) => api.keys({ login, secret, pattern, cursor }),
    [api, login, secret, pattern],
  );
  const rowOf = (key: ListedKey) => [
    <button key={key.id} type="button" class="key" onClick={() => setOpened(key)}>
      {key.name}
    </button>,
    key.type ?? '–',
    key.ttlMs === null ? '–' : key.ttlMs < 0 ? 'none' : roughTime(key.ttlMs),
    key.bytes === null ? '–' : roughSize(key.bytes),
    key.node,
  ];
  return (
    <div class="browser">
      <section aria-label="Matching keys">
        <Paged titles={['Name', 'Type', 'TTL', 'Size', 'Node']} {...{ load, rowOf }} />
      </section>
      {opened !== undefined && <Value key={opened.id} of={opened} {...{ login, secret }} />}
    </div>
  );
}

const LABELS: Readonly<Record<string, string>> = {
  hash: 'Field',
  zset: 'Score',
  stream: 'ID',
  set: 'Kind',
};

const valueCells = ([label, text]: ValueRow) => [
  label,
  <code key={label} class="value">
    {text}
  </code>,
];

function Value({
  of: key,
  login,
  secret,
}: { readonly of: ListedKey } & Pick<Search, 'login' | 'secret'>) {
  const { api } = useCluster();
  const { id, node } = key;
  const load = useCallback(
    async (cursor: string) => api.value({ login, secret, id, node, cursor }),
    [api, login, secret, id, node],
  );
  return (
    <section aria-label="Value">
      <h3 class="key">{key.name}</h3>
      <Paged
        titles={[LABELS[key.type ?? ''] ?? 'Position', 'Contents']}
        rowOf={valueCells}
        {...{ load }}
      />
    </section>
  );
}

interface PagedProps<Item> {
  readonly titles: readonly string[];
  readonly load: (cursor: string) => Promise<Page<Item>>;
  readonly rowOf: (item: Item) => readonly ComponentChildren[];
}

function Paged<Item>({ titles, load, rowOf }: PagedProps<Item>) {
  /** The cursors of all pages up to the one shown. */
  const [cursors, setCursors] = useState(['']);
  const [found, setFound] = useState<{ cursor: string; page?: Page<Item>; error?: unknown }>();
  const cursor = cursors.at(-1) ?? '';
  useEffect(() => {
    let isCurrent = true;
    void load(cursor)
      .then(
        (page) => ({ page }),
        (error: unknown) => ({ error }),
      )
      .then((outcome) => isCurrent && setFound({ cursor, ...outcome }));
    return () => {
      isCurrent = false;
    };
  }, [load, cursor]);
  if (found === undefined) return <p class="quiet">Loading …</p>;
  const { page, error } = found;
  const next = found.cursor === cursor ? (page?.next ?? null) : null;
  return (
    <>
      {page === undefined ? (
        <Fault {...{ error }} />
      ) : page.items.length === 0 ? (
        <p class="quiet">
          {page.next === null ? 'Nothing found.' : 'Nothing on this page; there are more.'}
        </p>
      ) : (
        <PlainTable {...{ titles }} rows={page.items.map(rowOf)} />
      )}
      {(cursors.length > 1 || next !== null) && (
        <p class="line">
          <button
            type="button"
            disabled={cursors.length === 1}
            onClick={() => setCursors(cursors.slice(0, -1))}
          >
            Previous
          </button>
          <span>Page {cursors.length}</span>
          <button
            type="button"
            disabled={next === null}
            onClick={() => setCursors([...cursors, next ?? ''])}
          >
            Next
          </button>
        </p>
      )}
    </>
  );
}
