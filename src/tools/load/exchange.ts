/** Sends a few commands to one server over a temporary connection. */
import { CachectlError, type ErrorCode } from '../../model/errors.ts';
import {
  INCOMPLETE,
  PROTOCOL_ERROR,
  type Reply,
  ReplyParser,
  encodeRequest,
  replyText,
} from '../../base/resp/index.ts';
import { type ClientRuntime, type Connection, OutputBuffer } from '../../base/runtime/index.ts';
import type { Target } from './lane.ts';

/**
 * Resolves to the replies in order, including error replies.
 *
 * @throws {CachectlError} `ERR_CACHECTL_CONNECT` or `ERR_CACHECTL_TIMEOUT`, naming the address
 */
export function exchange(
  runtime: Pick<ClientRuntime, 'network' | 'timers'>,
  target: Pick<Target, 'address'> & { readonly replyBytesMax?: number },
  requests: ReadonlyArray<ReadonlyArray<string | Uint8Array>>,
  timeoutMs: number,
): Promise<readonly Reply[]> {
  return new Promise((resolve, reject) => {
    const parser = new ReplyParser();
    const replies: Reply[] = [];
    let connection: Connection | undefined;
    let { replyBytesMax: bytesLeft = Infinity } = target;
    const fail = (code: ErrorCode, message: string): void => {
      timer.cancel();
      attempt.cancel();
      connection?.destroy();
      reject(new CachectlError(code, `${nameOf(target)}: ${message}`));
    };
    const timer = runtime.timers.after(timeoutMs, () =>
      fail('ERR_CACHECTL_TIMEOUT', `no answer within ${timeoutMs} ms`),
    );
    const attempt = runtime.network.connect(target.address, {
      onError: (error) => fail('ERR_CACHECTL_CONNECT', `cannot connect: ${error.reason}`),
      onConnect: (connected) => {
        connection = connected;
        connected.start({
          onData: (bytes, start, end) => {
            bytesLeft -= end - start;
            if (bytesLeft < 0) {
              fail('ERR_CACHECTL_SERVER', `the replies exceed ${target.replyBytesMax} bytes`);
              return;
            }
            parser.push(bytes, start, end);
            for (let code = parser.next(); code !== INCOMPLETE; code = parser.next()) {
              if (code === PROTOCOL_ERROR) {
                fail('ERR_CACHECTL_CONNECT', `does not speak RESP: ${parser.errorText}`);
                return;
              }
              replies.push(parser.reply);
            }
            if (replies.length < requests.length) return;
            timer.cancel();
            connected.destroy();
            resolve(replies);
          },
          onDrain() {},
          onEnd: () => fail('ERR_CACHECTL_CONNECT', 'the connection was closed'),
          onClose() {},
        });
        const output = new OutputBuffer(1024);
        for (const request of requests) encodeRequest(output, request);
        connected.send(output);
      },
    });
  });
}

/** Parses the `name:value` lines of `INFO`. Finds no fields if the server refused it. */
export function readInfo(reply: Reply): ReadonlyMap<string, string> {
  const lines = (replyText(reply) ?? '').split('\r\n').map((line) => line.split(':'));
  return new Map(lines.map(([name, ...rest]) => [name, rest.join(':')]));
}

export function nameOf({ address: { host, port } }: Pick<Target, 'address'>): string {
  return `${host}:${port}`;
}
