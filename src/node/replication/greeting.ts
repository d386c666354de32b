/** The first frame of a connection to the replication port: `HELLO`, `PROMISE` or `STANDIN`. See `frames.ts`. */
import type { OutputBuffer } from '../../base/runtime/index.ts';
import { REPLICATION_VERSION, writeFrame, type Frame } from './frames.ts';

export interface GreetingHost {
  readonly clusterId: () => string | undefined;
  /** Whether a follower that presents this is a member of the cluster. */
  isCredential(text: string): boolean;
  /** Whether this node gives the promise. Only the process with `witnessBootId` may. */
  promise(witnessBootId: string, bootId: string, mapEpoch: number, leaseMs: number): boolean;
  /** The answer to a member that has no meta leader; undefined: it is refused. */
  standIn(call: string): string | undefined;
}

/** Why a `HELLO` is refused; undefined if it is accepted. */
export function refusalOf(hello: Frame, host: GreetingHost): string | undefined {
  const { clusterId } = host;
  if (clusterId() === undefined) return 'this node is still starting';
  if (hello.number(1) !== REPLICATION_VERSION) {
    return `this node uses replication version ${REPLICATION_VERSION}, the other ${hello.text(1)}`;
  }
  if (!/^[0-9a-f]{40}$/.test(hello.text(3))) return 'invalid node id';
  const isMember = hello.text(2) === clusterId() && host.isCredential(hello.text(4));
  return isMember ? undefined : 'another cluster, or a wrong token';
}

/** Whether the frame is a call that needs no `HELLO`. */
export const isCall = ({ name }: Frame): boolean => name === 'PROMISE' || name === 'STANDIN';

/** @returns why the connection is to be closed; undefined if the answer is in `out` */
export function answerCall(
  frame: Frame,
  host: GreetingHost,
  out: OutputBuffer,
): string | undefined {
  if (frame.name === 'PROMISE') return answerPromise(frame, host, out);
  const answer = host.standIn(frame.text(1));
  if (answer === undefined) return 'this node does not stand in for that member';
  writeFrame(out, ['STOODIN', Buffer.from(answer)]);
  return undefined;
}

function answerPromise(frame: Frame, host: GreetingHost, out: OutputBuffer): string | undefined {
  const [mapEpoch, leaseMs, sentAtUs] = [3, 4, 5].map((index) => frame.number(index));
  if (Number.isNaN(mapEpoch + leaseMs + sentAtUs)) return 'malformed PROMISE frame';
  if (!host.promise(frame.text(1), frame.text(2), mapEpoch, leaseMs)) {
    return `no promise for node ${frame.text(6).slice(0, 40)}`;
  }
  writeFrame(out, ['PROMISED', sentAtUs]);
  return undefined;
}
