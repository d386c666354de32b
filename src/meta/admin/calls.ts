/** Exposes the admin API as RPC handlers of a meta peer: `MetaPeerOptions.makeCalls`. */
import type { MetaPeer } from '../peer.ts';
import type { CallHandler, CallTable } from '../peer-options.ts';
import { clusterReads } from './cluster.ts';
import { DEPART_METHOD, departCall } from './departures.ts';
import { readingOf } from './handlers.ts';
import type { AdminHost } from './host.ts';
import { OPERATIONS } from './schemas.ts';
import { AdminService } from './service.ts';
import type { ClusterStatus } from './views.ts';

function hostOf(peer: MetaPeer): AdminHost {
  return {
    shownPlan: undefined,
    runtime: peer.runtime,
    store: peer.store,
    raftCounts: peer.raftCounts,
    problem: () => peer.problem,
    fleet: () => peer.fleet,
    accountOf: (node) => peer.accountOf(node),
    objectivesOf: (tenant) => peer.objectivesOf(tenant),
    hotKeysOf: (node) => peer.hotKeysOf(node),
    history: () => peer.history,
    peers: () => peer.peers(),
    peerCertificates: () => peer.group.certificates(),
    askFeatureVersions: (done) => peer.group.askFeatureVersions(done),
    addPeer: (...given) => peer.group.add(...given),
    removePeer: (name, done) => peer.group.remove(name, done),
    migrate: (...given) => peer.migrate(...given),
    transferLeader: (to, done) => peer.group.transferLeader(to, done),
  };
}

/**
 * The status from local state, without a leadership check, for observers that must send nothing.
 */
export function readStatus(peer: MetaPeer): ClusterStatus {
  return clusterReads['cluster.status'](readingOf(hostOf(peer)));
}

export function adminCalls(peer: MetaPeer): CallTable {
  const service = new AdminService(hostOf(peer));
  const calls = new Map(
    OPERATIONS.map(({ name }): [string, CallHandler] => [
      name,
      (body, answer, session) => {
        const caller = { name: session === undefined ? 'http' : `rpc ${session.remote.host}` };
        service.call(caller, name, body, answer);
      },
    ]),
  );
  return calls.set(DEPART_METHOD, departCall(service));
}
