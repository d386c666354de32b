/** A real Consul agent with ACLs and TLS: the store contract, and a round-trip migration. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import type { ExternalWrite } from '../../src/meta/external/external-store.ts';
import { connectStore, parseStoreAddress } from '../../src/meta/external/index.ts';
import { secureClientRuntime } from '../../src/base/runtime/node/tls/secure-client.ts';
import { testFiles, type TestFiles } from '../../src/base/runtime/node/tls/test-support.ts';
import { until } from '../harness/until.ts';
import { ClusterProcesses } from '../harness/cluster-processes.ts';
import { storeIsMissing } from '../harness/metadata-stores.ts';
import { freePort } from '../harness/redis-server.ts';

describe.skipIf(storeIsMissing('consul'))('Consul', { timeout: 120_000 }, () => {
  let agent: ChildProcess;
  let files: TestFiles;
  let https: number;
  const tokens = { read: '', write: '' };

  beforeAll(async () => {
    files = await testFiles();
    https = await freePort();
    const [http, server, gossip] = [await freePort(), await freePort(), await freePort()];
    const config = {
      ...{ disable_update_check: true, cert_file: files.cert, key_file: files.key },
      ports: { http, https, server, serf_lan: gossip, serf_wan: -1, dns: -1, grpc: -1 },
      acl: { enabled: true, default_policy: 'deny' },
    };
    const file = join(files.directory, 'consul.json');
    writeFileSync(file, JSON.stringify(config));
    agent = spawn('consul', ['agent', '-dev', '-config-file', file], { stdio: 'ignore' });
    const put = async (path: string, body: object, token = ''): Promise<unknown> => {
      const headers = { 'x-consul-token': token };
      const request = { method: 'PUT', headers, body: JSON.stringify(body) };
      return (await fetch(`http://127.0.0.1:${http}/v1/acl/${path}`, request)).json();
    };
    const secretOf = (answer: unknown) => z.object({ SecretID: z.string() }).parse(answer).SecretID;
    const root = await until('Consul has a leader', async () =>
      secretOf(await put('bootstrap', {})),
    );
    for (const Name of ['read', 'write'] as const) {
      await put('policy', { Name, Rules: `key_prefix "cachectl/" { policy = "${Name}" }` }, root);
      tokens[Name] = secretOf(await put('token', { Policies: [{ Name }] }, root));
    }
  }, 120_000);

  afterAll(async () => {
    if (agent.kill('SIGKILL')) await once(agent, 'exit');
  });

  const urlOf = (token: string, prefix: string) => `consul://${token}@127.0.0.1:${https}/${prefix}`;

  function open(token: string) {
    const address = parseStoreAddress(urlOf(token, 'cachectl/contract'));
    if (address === undefined) throw new Error('not the address of a store');
    const store = connectStore(secureClientRuntime({ ca: readFileSync(files.ca) }), address);
    onTestFinished(() => store.close());
    /** On a busy machine a read can time out. */
    const read = async (key: string) =>
      until('Consul answers', async () => {
        const { promise, resolve } = Promise.withResolvers<unknown>();
        store.read(key, (error, value) => {
          if (error === undefined) resolve(value);
          else resolve(error.code !== 'ETIMEDOUT' && error.code);
        });
        return promise;
      });
    /** Returns the new version, or the reason for the failure. */
    const write = async (change: Partial<ExternalWrite>) =>
      new Promise<string>((resolve) => {
        const whole = { key: 'a', bytes: Buffer.of(0), expected: 'any', demands: [] } as const;
        store.write({ ...whole, ...change }, (error, outcome) => {
          if (outcome.kind === 'written') resolve(outcome.version);
          else
            resolve(error?.message ?? (outcome.kind === 'refused' ? outcome.reason : 'conflict'));
        });
      });
    return { read, write };
  }

  test('gives each write a new version, even of the same value, and checks all conditions', async () => {
    const { read, write } = open(tokens.write);
    expect(await read('a')).toBeUndefined();
    const first = await write({ expected: 'absent' });
    const second = await write({});
    expect(Number(second)).toBeGreaterThan(Number(first));
    expect(await read('a')).toEqual({ bytes: Buffer.of(0), version: second });
    for (const change of [
      { expected: 'absent' },
      { expected: { version: first } },
      { key: 'b', expected: { version: first } },
      { key: 'b', demands: [{ key: 'a', version: first }] },
      { bytes: undefined, demands: [{ key: 'b', version: second }] },
    ] as const) {
      expect(await write(change), JSON.stringify(change)).toBe('conflict');
    }
    const demands = [{ key: 'a', version: second }];
    const empty = await write({ key: 'b', bytes: Buffer.of(), demands });
    expect(await read('b')).toEqual({ bytes: Buffer.of(), version: empty });
    expect(await write({ bytes: undefined, expected: { version: second } })).toBe('0');
    expect(await read('a')).toBeUndefined();
  });

  test('distinguishes missing permissions from conflicts', async () => {
    expect(await open(tokens.read).write({ expected: 'absent' })).toBe('forbidden');
    const stranger = open('00000000-1111-2222-3333-444444444444');
    expect(await stranger.write({})).toBe('forbidden');
    expect(await stranger.read('a')).toBe('EACCES');
  });

  test('a running cluster migrates its metadata to Consul and back', async () => {
    const metaFlags = ['--store-ca', files.ca];
    const shape = { nodes: 1, replicas: 0, metaPeers: 1, metaFlags };
    await using cluster = await ClusterProcesses.start(shape);
    for (const [name, to] of [
      ['in-consul', urlOf(tokens.write, 'cachectl/moved')],
      ['on-disk', 'embedded'],
    ]) {
      // A migration is refused, without effect, if its probe times out on a busy machine.
      const { exit, output } = await until('the store answers in time', async () => {
        const ran = await cluster.cachectl('meta', 'migrate', '--to', to, '--yes');
        return !ran.output.includes('no answer within') && ran;
      });
      expect(exit, output).toBe(0);
      expect(output).not.toContain(tokens.write);
      await cluster.ask('tenant.create', { name });
    }
    const { tenants } = await cluster.ask('tenant.list', {});
    expect(tenants.map(({ name }) => name)).toEqual(['default', 'in-consul', 'on-disk']);
    expect(JSON.stringify(await cluster.ask('meta.snapshot', {}))).not.toContain(tokens.write);
  });
});
