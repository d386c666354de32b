/** The write-behind journal, with real processes and a real disk. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect, type CacheClient, type CacheStore } from '../../../src/sdk/connect.ts';
import { startNode, type StartedNode } from '../../harness/cachectl.ts';

const WRITES = 300;

let node: StartedNode;
let cache: CacheClient;
let directory: string;
beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'cachectl-journal-'));
  node = await startNode();
  cache = await connect({ seeds: [node.address], timeout: '20s' });
});
afterAll(async () => {
  await cache.close();
  await node[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true });
});

/** A program whose `save` never completes. It prints a line once all writes are accepted. */
function program(journal: string): string {
  return `
    import { connect } from ${JSON.stringify(join(import.meta.dirname, '../../../src/sdk/connect.ts'))};
    const cache = await connect({ seeds: ['${node.address}'], timeout: '20s', connectTimeout: '20s' });
    const store = cache.store({
      load: () => undefined,
      save: () => new Promise(() => {}),
      write: 'behind',
      behind: { journal: ${JSON.stringify(journal)} },
    });
    await Promise.all(Array.from({ length: ${WRITES} }, (_, at) => store.set('k' + at, at)));
    await store.delete('k0');
    console.log('accepted');
    setInterval(() => {}, 1000);`;
}

function storeAt(journal: string, source: Map<string, number | undefined>): CacheStore<number> {
  return cache.store<number>({
    load: (key) => source.get(key),
    save: (writes) => {
      for (const [key, value] of writes) source.set(key, value);
    },
    write: 'behind',
    behind: { journal, every: 1 },
  });
}

test('the journal is locked while in use, and is replayed after its process is killed', async () => {
  const journal = join(directory, 'killed');
  const args = ['--input-type=module', '--eval', program(journal)];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const [line]: unknown[] = await once(createInterface(child.stdout), 'line');
  expect(line).toBe('accepted');
  await expect(storeAt(journal, new Map()).set('k1', 5)).rejects.toMatchObject({
    code: 'ERR_CACHECTL_CONFLICT',
    message: expect.stringContaining(`${journal} is in use`),
  });
  child.kill('SIGKILL');
  await once(child, 'exit');
  // A torn record, as a crash during a write leaves it.
  const log = join(journal, 'write-behind');
  const segments = readdirSync(log).filter((name) => name.endsWith('.wal'));
  appendFileSync(join(log, segments.at(-1) ?? ''), Buffer.from('cGrp cut short'));
  const source = new Map<string, number | undefined>();
  const store = storeAt(journal, source);
  await expect.poll(() => source.size).toBe(WRITES);
  expect(await store.get('k7')).toBe(7);
  await store.flush();
  const expected = Array.from({ length: WRITES }, (_, at) => [`k${at}`, at || undefined]);
  expect(Object.fromEntries(source)).toEqual(Object.fromEntries(expected));
  await store.close();
  const later = new Map<string, number | undefined>();
  await storeAt(journal, later).flush();
  expect(later).toEqual(new Map());
});

test.each([
  ['a file', (path: string) => writeFileSync(path, 'notes')],
  [
    'a directory of another program',
    (path: string) => {
      mkdirSync(join(path, 'write-behind'), { recursive: true });
      writeFileSync(join(path, 'write-behind', 'notes.txt'), 'notes');
    },
  ],
])(
  '%s at the journal path is left intact; reads work, and writes fail with the cause',
  async (name, make) => {
    const path = join(directory, name);
    make(path);
    const store = storeAt(path, new Map([['there', 1]]));
    expect(await store.get('there')).toBe(1);
    await expect(store.set('k', 1)).rejects.toMatchObject({
      name: 'CachectlError',
      message: expect.stringContaining(`the journal ${path} `),
    });
    expect(readdirSync(directory)).toContain(name);
    await store.close();
  },
);

test('a journal without write-behind mode, or without a path, is refused', () => {
  const options = { load: () => 1, save: () => {} };
  expect(() => cache.store({ ...options, behind: { journal: 'j' } })).toThrow(/write is 'aside'/);
  const behind = { journal: '' };
  expect(() => cache.store({ ...options, write: 'behind', behind })).toThrow(
    /behind.journal is ''/,
  );
});
