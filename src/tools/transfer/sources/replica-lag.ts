/**
 * Waits until a replica has the writes of its primary. `master_link_status` is no proof: it stays `up` for
 * a minute after the link has stalled.
 */
import { CachectlError } from '../../../model/index.ts';
import { readInfos, Server, sleep, sumOf, type Info } from '../servers/index.ts';

const POLL_MS = 50;
/** Short, because a firewall often hides the primary, and the heartbeat is a fallback. */
const CONNECT_MS = 2000;
/** An idle primary sends `PING` to its replicas every 10 s by default. */
export const HEARTBEAT_MS_MAX = 12_000;
const HEARTBEAT_BYTES = 14;
const CHAIN_MAX = 4;

export const isReplica = (info: Info): boolean => info.get('role') === 'slave';

const offsetOf = (info: Info): number => sumOf([info], 'master_repl_offset');

async function infoOf(server: Server): Promise<Info> {
  const [info] = (await readInfos(server)).values();
  return info;
}

export function staleReplica(name: string, detail: string): CachectlError {
  const message = `${name} is a replica that is not in sync with its primary: ${detail}`;
  return new CachectlError('ERR_CACHECTL_FAILED', message, {
    hint: 'Use the primary, or wait for the replica to catch up. To copy the replica as it is, promote it with REPLICAOF NO ONE.',
  });
}

/**
 * Returns the error to report, unless the server is a primary, or has caught up with it.
 *
 * @param isIdle whether the writers have stopped, so that the last write must have arrived
 */
export async function awaitReplica(
  server: Server,
  isIdle: boolean,
): Promise<CachectlError | undefined> {
  if (server.isCluster) return undefined;
  let info = await infoOf(server);
  if (!isReplica(info)) return undefined;
  const { runtime, timeoutMs } = server.endpoint;
  const goal = await primaryOffset(server, info);
  // Without the primary's offset, a heartbeat that arrives alone shows that nothing is queued on the link.
  const hasCaughtUp = (last: Info): boolean => {
    if (goal !== undefined) return offsetOf(info) >= goal;
    if (isIdle) return offsetOf(info) - offsetOf(last) === HEARTBEAT_BYTES;
    return info.get('master_last_io_seconds_ago') === '0' || offsetOf(info) > offsetOf(last);
  };
  const limitMs = goal === undefined ? Math.max(timeoutMs, HEARTBEAT_MS_MAX) : timeoutMs;
  const endUs = runtime.clock.monotonicUs() + limitMs * 1000;
  for (let last = info; isReplica(info) && !hasCaughtUp(last);) {
    if (runtime.clock.monotonicUs() > endUs) {
      const detail =
        goal === undefined
          ? `the primary cannot be asked, and its link was not seen to be drained within ${limitMs} ms`
          : `it is ${goal - offsetOf(info)} bytes behind after ${limitMs} ms`;
      return staleReplica(server.name, detail);
    }
    await sleep(runtime, POLL_MS);
    [last, info] = [info, await infoOf(server)];
  }
  return undefined;
}

/** The offset at the top of the replication chain. Undefined if it is unreachable, or refuses the login. */
async function primaryOffset({ endpoint }: Server, replica: Info): Promise<number | undefined> {
  let info = replica;
  for (let hops = 0; hops < CHAIN_MAX && isReplica(info); hops++) {
    const seed = { host: info.get('master_host') ?? '', port: sumOf([info], 'master_port') };
    try {
      using primary = await Server.connect({ ...endpoint, seeds: [seed], timeoutMs: CONNECT_MS });
      info = primary.info;
    } catch (error) {
      if (error instanceof CachectlError) return undefined;
      throw error;
    }
  }
  // Behind NAT, the address can be that of another server.
  const isOwn = !isReplica(info) && info.get('master_replid') === replica.get('master_replid');
  return isOwn ? offsetOf(info) : undefined;
}
