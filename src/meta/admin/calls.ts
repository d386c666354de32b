/** The admin API as calls of a meta peer: `MetaPeerOptions.makeCalls`. */
import type { CallHandler, CallTable, MetaPeer } from '../peer.ts';
import type { AdminHost } from './host.ts';
import { OPERATIONS } from './schemas.ts';
import { AdminService } from './service.ts';

export function adminCalls(peer: MetaPeer): CallTable {
  const host: AdminHost = {
    shownPlan: undefined,
    runtime: peer.runtime,
    store: peer.store,
    raftCounts: peer.raftCounts,
    problem: () => peer.problem,
    fleet: () => peer.fleet,
    accountOf: (node) => peer.accountOf(node),
    objectivesOf: (tenant) => peer.objectivesOf(tenant),
    hotKeysOf: (node) => peer.hotKeysOf(node),
    recentLoad: () => peer.recentLoad,
    peers: () => peer.peers(),
    peerCertificates: () => peer.group.certificates(),
    askFeatureVersions: (done) => peer.group.askFeatureVersions(done),
    addPeer: (...given) => peer.group.add(...given),
    removePeer: (name, done) => peer.group.remove(name, done),
    migrate: (...given) => peer.migrate(...given),
    transferLeader: (to, done) => peer.group.transferLeader(to, done),
  };
  const service = new AdminService(host);
  return new Map(
    OPERATIONS.map(({ name }): [string, CallHandler] => [
      name,
      (body, answer, session) => {
        const caller = { name: session === undefined ? 'http' : `rpc ${session.remote.host}` };
        service.call(caller, name, body, answer);
      },
    ]),
  );
}
