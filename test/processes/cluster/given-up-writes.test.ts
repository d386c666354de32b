/**
 * TCP retransmits data lost in a partition, even after the connection is closed. A write that a
 * proxy or node has abandoned could therefore reach its primary after later writes.
 */
import { describe, expect, test } from 'vitest';
import { Forwarder } from '../../../src/node/client-compat/forwarder.ts';
import { UpstreamLink } from '../../../src/proxy/link.ts';
import { CHANGES, DISCARD_REPLY } from '../../../src/proxy/request.ts';
import { encodeRequest } from '../../../src/base/resp/index.ts';
import { RpcWorld } from '../../harness/simulated/rpc.ts';
import { OutputBuffer, type Connection, type Runtime } from '../../../src/base/runtime/index.ts';

const PRIMARY = { host: 'primary', port: 7000 };
const WAY = [PRIMARY, 'plain'] as const;
/** Linux retransmits for 15 minutes. */
const NETWORK = { giveUpUs: 900_000_000 };

/** Returns a function that sends a write. */
type Sender = (
  runtime: Runtime,
  sinceBusyUs: () => number,
  onGivenUp: () => void,
) => (value: string) => void;

const proxy: Sender = (runtime, sinceBusyUs, onGivenUp) => {
  const link: UpstreamLink = new UpstreamLink(
    runtime,
    { way: WAY, greeting: [['PING']], sinceBusyUs },
    {
      inFlight: { bytes: 0, bytesMax: 1024 },
      onWritten: () => runtime.timers.defer(() => link.flush()),
      onSentBack() {},
      onLost: onGivenUp,
    },
  );
  const tick = (): void => {
    link.tick(runtime.clock.monotonicUs());
    runtime.timers.after(100, tick);
  };
  tick();
  return (value) => {
    encodeRequest(link.out, ['SET', 'key', value]);
    link.add(DISCARD_REPLY, 0, 0, CHANGES, 1, runtime.clock.monotonicUs());
  };
};

const forwarder: Sender = (runtime, sinceBusyUs, onGivenUp) => {
  const forwarding = new Forwarder(runtime, WAY, ['PING'], sinceBusyUs, onGivenUp);
  return (value) =>
    forwarding.forward(
      1,
      (out) => encodeRequest(out, ['SET', 'key', value]),
      () => {},
    );
};

/** Sends one write before a partition of `cutMs`, and one during it. */
function writeIntoCut(sender: Sender, cutMs: number, sinceBusyUs = Infinity) {
  const world = new RpcWorld({ network: NETWORK });
  const { simulation } = world;
  const outcome = { arrived: [] as string[], isGivenUp: false };
  const answer = (connection: Connection): void =>
    connection.start({
      onData(bytes, from, to) {
        const [, , command, , , , value] = Buffer.from(bytes.subarray(from, to))
          .toString()
          .split('\r\n');
        if (command === 'SET') outcome.arrived.push(value);
        const reply = new OutputBuffer(8);
        reply.append(Buffer.from('+OK\r\n'));
        connection.send(reply);
      },
      onDrain() {},
      onEnd: () => connection.close(),
      onClose() {},
    });
  const primary = world.add(PRIMARY.host, ({ network }) =>
    network.listen(PRIMARY, { onListening() {}, onError() {}, onConnection: answer }),
  );
  let send: ReturnType<Sender>;
  const from = world.add('sender', (runtime) => {
    send = sender(
      runtime,
      () => sinceBusyUs,
      () => (outcome.isGivenUp = true),
    );
  });
  world.run(1);
  from.enter(from.life, 'write', () => send('before'));
  world.run(100);
  const link = simulation.network.link(from, primary);
  simulation.network.cut(link);
  from.enter(from.life, 'write', () => send('within'));
  world.run(cutMs);
  const { isGivenUp } = outcome;
  simulation.network.heal(link);
  world.run(60_000);
  return { arrived: outcome.arrived, isGivenUp };
}

describe.each([
  ['a proxy', proxy],
  ['a node that carries it on', forwarder],
])('a write that %s sends during a partition', (_, sender) => {
  test('arrives if the partition heals in time', () => {
    expect(writeIntoCut(sender, 500)).toEqual({ arrived: ['before', 'within'], isGivenUp: false });
  });

  test('is not abandoned while the leader reports the node as busy', () => {
    const outcome = writeIntoCut(sender, 20_000, 0);
    expect(outcome).toEqual({ arrived: ['before', 'within'], isGivenUp: false });
  });

  test('never arrives once it is abandoned', () => {
    expect(writeIntoCut(sender, 20_000)).toEqual({ arrived: ['before'], isGivenUp: true });
  });
});
