/** Finds the versions that a cluster's processes run, which show the progress of an upgrade. */
import { few } from '../../model/few.ts';
import { parseAddress } from '../../model/quantities.ts';
import type { PeerView } from '../../meta/admin/index.ts';
import { RpcClient } from '../../rpc/index.ts';
import type { Network } from '../../base/runtime/index.ts';
import { clock, timers } from '../../base/runtime/node/clock.ts';
import { random } from '../../base/runtime/node/random.ts';
import type { ClusterTarget } from './cluster-target.ts';
import { networkTo } from './target-network.ts';

export interface VersionedPeer extends PeerView {
  /** Absent if the peer does not answer. */
  readonly version?: string;
}

/** Short, because only peers that the leader can reach are asked. */
const ANSWER_MS_MAX = 1000;
/** The version of the releases whose peers do not report one. */
const UNREPORTED_VERSION = '0.1.0';

/** What a meta peer reports about itself. */
export interface PeerIdentity {
  readonly version: string;
  readonly zone?: string | undefined;
  readonly machine?: string | undefined;
  /** The external metadata store, if any. */
  readonly store?: string | undefined;
}

export async function withVersions(
  peers: readonly PeerView[],
  target: Pick<ClusterTarget, 'token' | 'tlsCa'>,
): Promise<VersionedPeer[]> {
  const identities = await identitiesOf(peers, target);
  return peers.map((peer, i) => {
    const version = identities[i]?.version;
    return { ...peer, ...(version === undefined ? {} : { version }) };
  });
}

/**
 * Asks each peer that is up, because the leader does not know these facts.
 *
 * @returns one entry per peer; undefined if it did not answer
 */
export async function identitiesOf(
  peers: readonly PeerView[],
  { token, tlsCa }: Pick<ClusterTarget, 'token' | 'tlsCa'>,
): Promise<Array<PeerIdentity | undefined>> {
  const network = await networkTo(tlsCa);
  return Promise.all(
    peers.map(async (peer) => (peer.isReachable ? askIdentity(peer, token, network) : undefined)),
  );
}

function askIdentity(
  { name, address }: PeerView,
  token: string | undefined,
  network: Network,
): Promise<PeerIdentity | undefined> {
  const place = parseAddress(address);
  if (place === undefined) return Promise.resolve(undefined);
  const { promise, resolve } = Promise.withResolvers<PeerIdentity | undefined>();
  const client = new RpcClient(
    { clock, timers, network, random },
    { addresses: [place], token, connectTimeoutMs: ANSWER_MS_MAX },
  );
  client.call('meta.identity', {}, ANSWER_MS_MAX, (outcome) => {
    client.close();
    if (outcome.ok) resolve(identityIn(outcome.body, name));
    else if (outcome.error.code !== 'ERR_CACHECTL_NOT_FOUND') resolve(undefined);
    else resolve({ version: UNREPORTED_VERSION });
  });
  return promise;
}

/** Undefined if a different peer answered. */
function identityIn(body: unknown, name: string): PeerIdentity | undefined {
  const isAnswer = typeof body === 'object' && body !== null && 'peer' in body;
  if (!isAnswer || String(body.peer).split(':', 1)[0] !== name) return undefined;
  const [version = UNREPORTED_VERSION, zone, machine, store] = [
    'version',
    'zone',
    'machine',
    'store',
  ]
    .map((field): unknown => Reflect.get(body, field))
    .map((value) => (typeof value === 'string' ? value : undefined));
  return { version, zone, machine, store };
}

/** Process names by version. */
export type VersionsFound = ReadonlyMap<string, readonly string[]>;

/** The CLI's own version comes first, as the likely upgrade target; then the most common ones. */
export function versionsOf(
  running: ReadonlyArray<{ readonly name: string; readonly version?: string }>,
  own: string,
): VersionsFound {
  const known = running.flatMap(({ name, version }) =>
    version === undefined ? [] : [{ name, version }],
  );
  const found = Map.groupBy(known, ({ version }) => version);
  const rank = (version: string) =>
    version === own ? Infinity : (found.get(version)?.length ?? 0);
  return new Map(
    [...found]
      .toSorted(([one], [other]) => rank(other) - rank(one))
      .map(([version, processes]) => [version, processes.map(({ name }) => name)]),
  );
}

/** `0.1.0+a0fac94`, or `4 of 6 run 0.1.0+a0fac94; 0.1.0 at n2, n3`. */
export function describeVersions(found: VersionsFound): string {
  const [first, ...others] = found;
  if (first === undefined) return 'no running processes';
  const [version, names] = first;
  if (others.length === 0) return version;
  const total = [...found.values()].reduce((sum, { length }) => sum + length, 0);
  const rest = others.map(([other, where]) => `${other} on ${few(where)}`);
  return [`${names.length} of ${total} run ${version}`, ...rest].join('; ');
}
