/** Users and permissions of a real etcd and a real ZooKeeper, tested through the store clients. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import {
  connectStore,
  parseStoreAddress,
  type ExternalStore,
} from '../../src/meta/external/index.ts';
import { createRuntime } from '../../src/base/runtime/node/index.ts';
import { MetadataStoreServers, storeIsMissing } from '../harness/metadata-stores.ts';
import { freePort } from '../harness/redis-server.ts';

const runtime = createRuntime({ log: { level: 'silent' } });
const PATIENT = { timeout: 60_000 };

function open(url: string): ExternalStore {
  const address = parseStoreAddress(url);
  if (address === undefined) throw new Error(`${url} is not the address of a store`);
  const store = connectStore(runtime, address);
  onTestFinished(() => store.close());
  return store;
}

/** Returns `written`, or the reason for the refusal. Retries while the store does not answer. */
async function write(store: ExternalStore, key: string): Promise<string> {
  const change = { key, bytes: new Uint8Array(1), expected: 'any', demands: [] } as const;
  let result: string | undefined;
  const attempt = async (): Promise<string | undefined> =>
    new Promise((resolve) => {
      store.write(change, (error, outcome) => {
        result = outcome.kind === 'refused' ? outcome.message : outcome.kind;
        resolve(error?.message);
      });
    });
  await expect.poll(attempt, PATIENT).toBeUndefined();
  return result ?? '';
}

test.skipIf(storeIsMissing('etcd'))(
  'writes continue while etcd authentication is being enabled, and when tokens are revoked',
  PATIENT,
  async () => {
    await using servers = await MetadataStoreServers.start('etcd');
    const [port] = servers.ports;
    const store = open(servers.urlAt([port], 'root:pw@'));
    const root = { name: 'root', password: 'pw' };
    const ask = async (path: string, body: object, authorization?: string): Promise<string> => {
      const headers = authorization === undefined ? {} : { authorization };
      const request = { method: 'POST', headers, body: JSON.stringify(body) };
      return (await fetch(`http://127.0.0.1:${port}/v3/auth/${path}`, request)).text();
    };
    const writeAll = async (): Promise<string[]> =>
      Promise.all(['a', 'b', 'c', 'd'].map(async (key) => write(store, key)));
    const written = ['written', 'written', 'written', 'written'];
    expect(await writeAll()).toEqual(written);
    await ask('user/add', root);
    await ask('user/grant', { user: 'root', role: 'root' });
    expect(await ask('enable', {})).not.toContain('error');
    expect(await writeAll()).toEqual(written);
    // A change of the password revokes the user's tokens.
    const token = /"token":"(.*?)"/.exec(await ask('authenticate', root))?.[1];
    expect(await ask('user/changepw', root, token)).not.toContain('error');
    expect(await writeAll()).toEqual(written);
  },
);

test("a plain-text error from etcd's gateway is quoted", async () => {
  const port = await freePort();
  const server = createServer((_request, response) => response.writeHead(400).end('No CommonName'));
  await once(server.listen(port, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const store = open(`etcd://127.0.0.1:${port}/c`);
  const read = async () => new Promise((done) => store.read('a', (error) => done(error?.message)));
  await expect.poll(read, PATIENT).toMatch(/HTTP 400 No CommonName.*--store-cert/);
});

test.skipIf(storeIsMissing('zookeeper'))(
  'ZooKeeper users share the znodes above their prefixes, but none below',
  PATIENT,
  async () => {
    await using servers = await MetadataStoreServers.start('zookeeper');
    const at = (user: string, prefix: string): ExternalStore =>
      open(`zookeeper://${user}:pw@127.0.0.1:${servers.ports[0]}/${prefix}`);
    expect(await write(at('one', 'cachectl/prod'), 'key')).toBe('written');
    expect(await write(at('two', 'cachectl/test'), 'key')).toBe('written');
    expect(await write(at('two', 'cachectl/prod'), 'key')).toContain('no permission');
    expect(await write(at('two', 'cachectl/prod/below'), 'key')).toContain('no permission');
  },
);
