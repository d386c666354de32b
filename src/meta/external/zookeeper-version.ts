/**
 * Gets a ZooKeeper server's version with `srvr`, the only four-letter command enabled by default.
 */
import { OutputBuffer, type Address, type ClientRuntime } from '../../base/runtime/index.ts';

const QUESTION = Buffer.from('srvr');
const ANSWER_BYTES_MAX = 4096;

/** @param done gets the version text; empty if the server reports none */
export function askZooKeeperVersion(
  { network, timers }: Pick<ClientRuntime, 'network' | 'timers'>,
  address: Address,
  timeoutMs: number,
  done: (message: string) => void,
): void {
  let answer = '';
  let isOver = false;
  let close = (): void => attempt.cancel();
  const end = (): void => {
    if (isOver) return;
    isOver = true;
    timer.cancel();
    close();
    done(/Zookeeper version: (.*)/i.exec(answer)?.[1] ?? '');
  };
  const timer = timers.after(timeoutMs, end);
  const attempt = network.connect(address, {
    onError: end,
    onConnect: (connection) => {
      close = () => connection.destroy();
      connection.start({
        onData: (bytes, start, until) => {
          answer += Buffer.from(bytes.subarray(start, until)).toString('latin1');
          if (answer.length > ANSWER_BYTES_MAX) end();
        },
        onDrain: () => undefined,
        onEnd: end,
        onClose: end,
      });
      const output = new OutputBuffer(QUESTION.length);
      output.append(QUESTION);
      connection.send(output);
    },
  });
}
