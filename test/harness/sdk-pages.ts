/** The code examples from the SDK docs, verbatim. The blocks of each page form one program. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const docs = join(import.meta.dirname, '..', '..', 'docs');

/** Definitions that the pages assume: a client, and a database of users. */
const GIVEN = `
  const persons = new Map([['7', { name: 'Ada' }], ['user:7', { name: 'Ada' }]]);
  const db = {
    user: async (id: string, _options?: object) => persons.get(id),
    articles: async (ids: readonly string[]) => ids.map((id) => ({ id, name: 'lamp' })),
    saveUsers: async (writes: ReadonlyArray<readonly [string, User | undefined]>) => {
      for (const [id, user] of writes) if (user !== undefined) persons.set(id, user);
    },
  };
  const shop = { price: async (article: string) => article.length };
  const login = async (_options: object) => ({
    token: 'secret',
    expiresInMs: 60_000,
    isTemporary: false,
  });
  const id = '7';
  interface User { name: string }`;
const CONNECTED = `
  import { connect } from '@cachectl/client';
  await using cache = await connect({ seeds: ['127.0.0.1:7400'] });`;

const PAGES = {
  'sdk.md': '',
  'sdk-reads.md': CONNECTED + GIVEN,
  'sdk-writes.md': CONNECTED + GIVEN,
  'sdk-guide.md': '',
} as const;

export const SDK_PROGRAMS: ReadonlyArray<readonly [page: string, program: string]> = Object.entries(
  PAGES,
).map(([page, before]) => {
  const content = readFileSync(join(docs, page), 'utf8');
  const blocks = Array.from(content.matchAll(/^```ts\n(.*?)^```$/gms), ([, block]) => block);
  return [page, [before, ...blocks].join('\n')];
});
