/**
 * A member of a simulated ZooKeeper. It executes the requests of one session in order, and those of
 * different sessions in any order. A read is served from the member's own state, which may be
 * stale, but includes every transaction that went through this member.
 */
import { OutputBuffer, type Connection, type Runtime } from '../../../base/runtime/index.ts';
import { FAULTS } from '../../../meta/external/zookeeper-codec.ts';
import { ByteReader } from '../../../base/runtime/byte-codec.ts';
import { Replica, type ZooKeeperData } from './data.ts';
import {
  decodeRequest,
  encodeReply,
  encodeSession,
  writeNode,
  writeOutcomes,
  type Request,
} from './requests.ts';

export const ZOOKEEPER_PORT = 2181;

/** The maximum lag of a member that receives no transactions. */
const LAG_MS_MAX = 500;
const SESSION_MS = 10_000;
const VERSION_WORD = 'srvr';
const VERSION = 'Zookeeper version: 3.8.0\n';

export function runZooKeeperMember(
  runtime: Runtime,
  host: string,
  data: ZooKeeperData,
  { delayMsMax }: { readonly delayMsMax: number },
): void {
  const { network, timers, random } = runtime;
  const replica = new Replica();
  const within = (ms: number, run: () => void): void =>
    void timers.after(random.uint32() % (ms + 1), run);
  const follow = (): void => {
    replica.catchUp(data);
    within(LAG_MS_MAX, follow);
  };
  follow();
  const execute = (request: Request): Uint8Array => {
    const { xid } = request;
    if (request.kind === 'other') return encodeReply(xid, FAULTS.none);
    if (request.kind === 'read') {
      const node = replica.read(request.path);
      return node === undefined
        ? encodeReply(xid, FAULTS.noNode)
        : encodeReply(xid, FAULTS.none, (writer) => writeNode(writer, node.bytes, node.version));
    }
    const { operations } = request;
    const outcomes = data.commit(operations);
    replica.catchUp(data);
    return encodeReply(xid, FAULTS.none, (writer) => writeOutcomes(writer, operations, outcomes));
  };
  network.listen(
    { host, port: ZOOKEEPER_PORT },
    {
      onListening: () => undefined,
      onError: ({ message }) => runtime.log.write('error', message),
      onConnection: (connection) =>
        serve(connection, (request, done) =>
          within(delayMsMax / 2, () => {
            const reply = execute(request);
            within(delayMsMax / 2, () => done(reply));
          }),
        ),
    },
  );
}

type Handle = (request: Request, done: (reply: Uint8Array) => void) => void;

function serve(connection: Connection, handle: Handle): void {
  let received: Uint8Array = new Uint8Array(0);
  let isOpen = true;
  let hasSession = false;
  const waiting: Request[] = [];
  const end = (): void => {
    if (isOpen) connection.destroy();
    isOpen = false;
  };
  const executeFirst = (): void => {
    const [first] = waiting;
    if (first === undefined) return;
    handle(first, (reply) => {
      if (isOpen) send(connection, reply);
      waiting.shift();
      executeFirst();
    });
  };
  connection.start({
    onData: (bytes, start, until) => {
      received = Buffer.concat([received, bytes.subarray(start, until)]);
      if (Buffer.from(received).toString('latin1') === VERSION_WORD) {
        send(connection, Buffer.from(VERSION));
        connection.close();
        return;
      }
      while (received.length >= 4) {
        const length = new ByteReader(received).uint32();
        if (received.length < 4 + length) return;
        const frame = received.slice(4, 4 + length);
        received = received.subarray(4 + length);
        if (hasSession) waiting.push(decodeRequest(frame));
        else send(connection, encodeSession(SESSION_MS));
        if (hasSession && waiting.length === 1) executeFirst();
        hasSession = true;
      }
    },
    onDrain: () => undefined,
    onEnd: end,
    onClose: end,
  });
}

function send(connection: Connection, bytes: Uint8Array): void {
  const output = new OutputBuffer(bytes.length);
  output.append(bytes);
  connection.send(output);
}
