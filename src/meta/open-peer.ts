/** Opens a meta peer whose log is on its own disk or in an external store. */
import { hasFeature, TIMING } from '../model/index.ts';
import {
  asClusterId,
  asPeerId,
  openPeer,
  PeerTransport,
  readLogOwner,
  type PeerId,
} from '../raft/index.ts';
import { invariant, type Runtime } from '../base/runtime/index.ts';
import { ExternalMembership, openExternalPeer, type ExternalKeeping } from './external/index.ts';
import { BOOTSTRAP_RULES, Membership, nameOf } from './group/index.ts';
import { currentDirectory } from './migration/index.ts';
import { MetaPeer } from './peer.ts';
import type { MetaPeerOptions } from './peer-options.ts';
import { RaftCounts } from './raft-counts.ts';
import { StoreMachine } from './store/index.ts';

const RAFT_PACE = Object.freeze({
  electionTimeoutMs: TIMING.electionTimeoutMs,
  heartbeatIntervalMs: TIMING.raftHeartbeatMs,
});

/** The same length as the ID of an on-disk store. */
const STORE_BYTES = 16;

export type MetaPeerOpening =
  | { readonly error: undefined; readonly peer: MetaPeer }
  /** The message names the problem and the fix. */
  | { readonly error: Error };

/** Opens the peer's data and starts it. It accepts connections only after `listen`. */
export function openMetaPeer(
  runtime: Runtime,
  options: MetaPeerOptions,
  done: (opening: MetaPeerOpening) => void,
): void {
  const { directory, external } = options;
  if (external !== undefined) {
    openOnExternalStore(external, runtime, options, done);
    return;
  }
  invariant(directory !== undefined, 'the peer has neither a store nor a directory');
  currentDirectory(runtime.disk, directory, (error, current) => {
    if (error === undefined) openOnDisk(current, runtime, options, done);
    else done({ error });
  });
}

/**
 * Nodes and proxies have member certificates too, but with a join token must not pass for peers.
 */
function proofOptions({ token, altToken }: MetaPeerOptions, peer: () => MetaPeer | undefined) {
  return {
    secret: token,
    altSecret: altToken,
    requiresProof: () => peer()?.tokens.hasJoinTokens ?? true,
  };
}

function openOnDisk(
  directory: string,
  runtime: Runtime,
  options: MetaPeerOptions,
  done: (opening: MetaPeerOpening) => void,
): void {
  const { name } = options;
  readLogOwner(runtime.disk, directory, (owner) => {
    if (owner.error !== undefined) {
      done(owner);
      return;
    }
    const { newPeerId } = { ...BOOTSTRAP_RULES, ...options.bootstrapRules };
    const known = owner.peer;
    // A log that belongs to another name is refused with a clear error when it is opened.
    const isOwn = known !== undefined && nameOf(known) === name;
    const id = isOwn
      ? known
      : known === undefined
        ? newPeerId(name, runtime.random)
        : asPeerId(name);
    openMetaPeerAs(id, directory, runtime, options, done);
  });
}

function openMetaPeerAs(
  id: PeerId,
  directory: string,
  runtime: Runtime,
  options: MetaPeerOptions,
  done: (opening: MetaPeerOpening) => void,
): void {
  const cluster = asClusterId(options.cluster);
  const address = options.address ?? options.listen;
  const machine = new StoreMachine(runtime.timers);
  const raftCounts = new RaftCounts();
  let transport: PeerTransport | undefined;
  let peer: MetaPeer | undefined;
  const proof = proofOptions(options, () => peer);
  openPeer(
    {
      runtime,
      cluster,
      peer: id,
      directory,
      stateMachine: machine,
      limits: { ...RAFT_PACE, ...options.raftLimits },
      ...options.raftStorage,
      transport: (store) =>
        (transport = new PeerTransport(runtime, { cluster, peer: id, store, address, ...proof })),
      onSync: (report) => raftCounts.synced(report),
      reportsLeaderSilence: () => hasFeature(peer?.state.featureVersion ?? 0, 'leaderSilence'),
      observer: {
        onStep: (core, input, effects) => {
          raftCounts.stepped(core.role, core.term);
          options.observer?.onStep?.(core, input, effects);
          peer?.leadershipMayHaveChanged(core.role, core.term);
        },
        onTimer: () => peer?.pulse(),
        onFailure: (error) => {
          options.observer?.onFailure?.(error);
          peer?.leadershipMayHaveChanged('follower', 0);
          options.onFailure?.(error);
        },
      },
    },
    (opening) => {
      if (opening.error !== undefined) {
        done(opening);
        return;
      }
      invariant(transport !== undefined, 'the open peer has no transport');
      const raft = opening.peer;
      const { name, token, bootstrap: founders = new Map(), bootstrapRules: rules = {} } = options;
      const onMoved = (store: string): void => peer?.isElsewhere(store);
      const about = { name, cluster, token, address, founders, rules, transport, onMoved };
      peer = new MetaPeer(
        runtime,
        options,
        machine,
        raft,
        transport,
        raftCounts,
        (clusterId) => new Membership(runtime, raft, { ...about, clusterId }),
      );
      done({ error: undefined, peer });
    },
  );
}

function openOnExternalStore(
  external: ExternalKeeping,
  runtime: Runtime,
  options: MetaPeerOptions,
  done: (opening: MetaPeerOpening) => void,
): void {
  const cluster = asClusterId(options.cluster);
  const id = asPeerId(options.name);
  const address = options.address ?? options.listen;
  const machine = new StoreMachine(runtime.timers);
  const raftCounts = new RaftCounts();
  // Without a disk, each start is a new store that has made no promises.
  const store = runtime.random.bytes(STORE_BYTES);
  let peer: MetaPeer | undefined;
  const proof = proofOptions(options, () => peer);
  const transport = new PeerTransport(runtime, { cluster, peer: id, store, address, ...proof });
  openExternalPeer(
    {
      runtime,
      cluster,
      peer: id,
      address,
      stateMachine: machine,
      transport,
      limits: { ...RAFT_PACE, ...options.raftLimits },
      ...external,
      onChange: (role, term) => {
        raftCounts.stepped(role, term);
        peer?.leadershipMayHaveChanged(role, term);
      },
      onWrite: (durationUs) => raftCounts.synced({ durationUs }),
      onFailure: (error) => {
        peer?.leadershipMayHaveChanged('follower', 0);
        options.onFailure?.(error);
      },
    },
    (opening) => {
      if (opening.error !== undefined) {
        done(opening);
        return;
      }
      const member = opening.peer;
      peer = new MetaPeer(
        runtime,
        options,
        machine,
        member,
        transport,
        raftCounts,
        (clusterId) => new ExternalMembership(member, cluster, clusterId),
      );
      done({ error: undefined, peer });
    },
  );
}
