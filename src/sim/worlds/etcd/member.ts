/**
 * A member of a simulated etcd. It executes a request at a random time between its arrival and the
 * response, even if the client has gone. So a write can lose its response, or apply late.
 */
import { z } from 'zod';
import { OutputBuffer, type Connection, type Runtime } from '../../../base/runtime/index.ts';
import { transactionSchema, type EtcdAnswer, type EtcdData } from './data.ts';

export const ETCD_PORT = 2379;

const rangeSchema = z.object({ key: z.string() });
const END_OF_HEAD = '\r\n\r\n';

export interface EtcdPace {
  /** The maximum latency of a request. */
  delayMsMax: number;
}

export function runEtcdMember(
  runtime: Runtime,
  host: string,
  data: EtcdData,
  pace: EtcdPace,
): void {
  const { network, timers, random } = runtime;
  const soon = (run: () => void): void => {
    const delayMs = random.uint32() % (pace.delayMsMax / 2 + 1);
    timers.after(delayMs, run);
  };
  network.listen(
    { host, port: ETCD_PORT },
    {
      onListening: () => undefined,
      onError: ({ message }) => runtime.log.write('error', message),
      onConnection: (connection) =>
        serve(connection, (path, body, done) =>
          soon(() => {
            const answer = execute(data, path, body === '' ? undefined : JSON.parse(body));
            soon(() => done(answer));
          }),
        ),
    },
  );
}

function execute(data: EtcdData, path: string, body: unknown): EtcdAnswer {
  if (path === '/version') return { status: 200, body: { etcdserver: data.version } };
  if (path === '/v3/kv/range') return data.range(rangeSchema.parse(body).key);
  if (path === '/v3/kv/txn') return data.transact(transactionSchema.parse(body));
  return { status: 404, body: {} };
}

type Handle = (path: string, body: string, done: (answer: EtcdAnswer) => void) => void;

function serve(connection: Connection, handle: Handle): void {
  let received = Buffer.alloc(0);
  let isOpen = true;
  const end = (): void => {
    if (isOpen) connection.destroy();
    isOpen = false;
  };
  connection.start({
    onData: (bytes, start, until) => {
      received = Buffer.concat([received, bytes.subarray(start, until)]);
      const headEnd = received.indexOf(END_OF_HEAD);
      if (headEnd < 0) return;
      const head = received.toString('latin1', 0, headEnd);
      const length = Number(/^content-length: (\d+)$/im.exec(head)?.[1]);
      const from = headEnd + END_OF_HEAD.length;
      if (received.length < from + length) return;
      const body = received.toString('utf8', from, from + length);
      received = received.subarray(from + length);
      handle(head.split(' ')[1], body, ({ status, body: answer }) => {
        if (isOpen) respond(connection, status, JSON.stringify(answer));
      });
    },
    onDrain: () => undefined,
    onEnd: end,
    onClose: end,
  });
}

function respond(connection: Connection, status: number, body: string): void {
  const output = new OutputBuffer(body.length + 128);
  const head = `HTTP/1.1 ${status} Any\r\nContent-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}`;
  output.append(Buffer.from(`${head}${END_OF_HEAD}${body}`));
  connection.send(output);
}
