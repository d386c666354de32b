import { fail } from 'node:assert/strict';
import { expect, it, onTestFinished } from 'vitest';
import { nodeIdOfName } from '../../model/index.ts';
import {
  OutputBuffer,
  type Connection,
  type Listener,
  type Network,
  type Runtime,
} from '../../base/runtime/index.ts';
import { ImpairedNetwork, ISOLATED } from '../../base/runtime/node/impaired-network.ts';
import { createRuntime } from '../../base/runtime/node/index.ts';
import { BacklogPool } from './backlog.ts';
import { FOLLOWER_RULES } from './follower-host.ts';
import { FollowerLink } from './follower-link.ts';
import { REPLICATION_VERSION, writeFrame } from './frames.ts';
import { HeldShard } from './held-shard.ts';
import { writeRow } from './rows.ts';
import { mapOf } from '../cluster/test-support.ts';

const SOURCE = nodeIdOfName('source');

/** @param applied collects the applied effects, as text */
const hostOf = (runtime: Runtime, applied: string[] = []) => ({
  runtime,
  clusterId: () => 'cluster',
  nodeId: nodeIdOfName('follower'),
  credentialFor: () => '',
  rules: FOLLOWER_RULES,
  deferred: { take: () => fail('no work is suspended') },
  domainOf: () => undefined,
  begin() {},
  apply: (_: unknown, effects: Uint8Array, start: number, end: number) => {
    applied.push(Buffer.from(effects.subarray(start, end)).toString());
    return true;
  },
  isValid: () => true,
  storeInSteps: () => fail('no frame is long'),
  freeShare: () => 1,
  onReached: () => {},
  onWhole: () => {},
  onApplied: () => {},
  beginSync: (_: unknown, done: () => void) => done(),
  finishSync: (_: unknown, done: () => void) => done(),
});

async function listen(network: Network, onConnection: (connection: Connection) => void) {
  const listener = await new Promise<Listener>((resolve, reject) => {
    const handler = { onListening: resolve, onConnection, onError: reject };
    network.listen({ host: '127.0.0.1', port: 0 }, handler);
  });
  onTestFinished(() => listener.close(() => {}));
  return listener;
}

it('retries after connection attempts that get no response', async () => {
  const { network, ...rest } = createRuntime({ log: { level: 'silent' } });
  const impaired = new ImpairedNetwork(network);
  const accepted = Promise.withResolvers<Connection>();
  const listener = await listen(network, accepted.resolve);
  impaired.setRules(ISOLATED);
  let attempts = 0;
  const counted = {
    listen: network.listen.bind(network),
    connect: (...args: Parameters<typeof impaired.connect>) => {
      attempts++;
      if (attempts === 3) impaired.setRules([]);
      return impaired.connect(...args);
    },
  };
  const host = hostOf({ ...rest, network: counted });
  const link = new FollowerLink(host, SOURCE, listener.address);
  onTestFinished(() => link.close());
  (await accepted.promise).destroy();
  expect(attempts).toBe(3);
}, 20_000);

it.each([false, true])(
  'applies only data from the current epoch of the shard; early ASK: %s',
  async (asksEarly) => {
    const runtime = createRuntime({ log: { level: 'silent' } });
    const [shard] = mapOf(3, [SOURCE]).shards;
    const held = new HeldShard(shard, 'replica', new BacklogPool(1024, () => {}));
    const data = (epoch: number, effects: string) => {
      const table = new OutputBuffer(64);
      writeRow(table, shard.id, epoch, 0, effects.length, true);
      return ['DATA', table.view(), Buffer.from(effects)] as const;
    };
    const listener = await listen(runtime.network, (connection) => {
      const out = new OutputBuffer(1024);
      // As a primary of 0.2.0 does.
      if (asksEarly) writeFrame(out, ['ASK']);
      writeFrame(out, ['WELCOME', REPLICATION_VERSION, SOURCE]);
      for (const epoch of [2, 4, 3]) writeFrame(out, data(epoch, `of epoch ${epoch}`));
      connection.start({ onData() {}, onDrain() {}, onEnd() {}, onClose() {} });
      connection.send(out);
    });
    const applied: string[] = [];
    const link = new FollowerLink(hostOf(runtime, applied), SOURCE, listener.address);
    onTestFinished(() => link.close());
    link.follow(held);
    await expect.poll(() => applied.at(-1)).toBe('of epoch 3');
    expect(applied).toEqual(['of epoch 3']);
  },
);
