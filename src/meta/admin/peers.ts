/**
 * Changes to the group of meta peers. They are not records in the store, and after some of them
 * this peer can commit nothing. So their audit event is committed first, after all checks: without
 * it there is no change. If the change then fails, a second event says so.
 */
import { ADDRESS_FORM, CachectlError, few, parseAddress } from '../../model/index.ts';
import type { RpcOutcome } from '../../rpc/index.ts';
import { invariant } from '../../base/runtime/index.ts';
import type { NewEvent } from '../change/index.ts';
import { conflict, exists, notFound } from './handlers.ts';
import type { AdminHost, Settled } from './host.ts';
import type { CheckedInput } from './schemas.ts';

type PeerChange = 'meta.add' | 'meta.remove' | 'meta.transfer-leader' | 'meta.migrate';

/** Commits the event, and then calls `proceed`. */
type Audit = (subject: string, message: string, proceed: () => void) => void;

type PeerChanges = {
  readonly [Name in PeerChange]: (
    host: AdminHost,
    input: CheckedInput<Name>,
    audit: Audit,
    done: Settled,
  ) => void;
};

export const PEER_CHANGES: PeerChanges = {
  'meta.add': (host, { name, address: text }, audit, done) => {
    const address = parseAddress(text);
    if (address === undefined || address.port === 0) {
      const message = `address is '${text}', which is not ${ADDRESS_FORM}`;
      done(new CachectlError('ERR_CACHECTL_VALUE', message));
    } else if (findPeer(host, name) !== undefined) {
      done(exists(`meta peer '${name}'`));
    } else {
      host.addPeer(name, address, done, (proceed) => audit(`meta ${name}`, `at ${text}`, proceed));
    }
  },
  'meta.remove': (host, { name }, audit, done) => {
    const voters = host.peers().filter(({ isVoter }) => isVoter);
    const others = voters.filter((voter) => voter.name !== name);
    const down = others.filter(({ isReachable }) => !isReachable);
    const peer = findPeer(host, name);
    if (peer === undefined) {
      done(noPeer(name));
    } else if (voters.length === 1 && voters[0]?.name === name) {
      done(conflict(`meta peer '${name}' is the last one`, 'Add another before you remove it.'));
    } else if (peer.isReachable && 2 * down.length >= others.length) {
      const names = few(down.map((one) => one.name));
      const message = `without '${name}', the meta peers would lose their quorum: ${names} cannot be reached`;
      done(conflict(message, 'Start or remove the unreachable peers first.'));
    } else {
      audit(`meta ${name}`, `at ${peer.address}`, () => host.removePeer(name, done));
    }
  },
  'meta.transfer-leader': (host, { to }, audit, done) => {
    const target = to === undefined ? undefined : findPeer(host, to);
    const leader = host.peers().find(({ role }) => role === 'leader')?.name;
    if (to !== undefined && target === undefined) done(noPeer(to));
    else if (target?.role === 'leader') done(conflict(`meta peer '${target.name}' leads already`));
    else {
      const message = `from ${leader} to ${to ?? 'the peer with the most complete log'}`;
      audit(`meta ${to ?? leader}`, message, () => host.transferLeader(to, done));
    }
  },
  'meta.migrate': (host, { to }, audit, done) =>
    host.migrate(to, done, (place, proceed) => audit('meta store', `to ${place}`, proceed)),
};

export function isPeerChange(name: string): name is PeerChange {
  return Object.hasOwn(PEER_CHANGES, name);
}

/**
 * @param input the operation's validated input
 * @param record commits an event in the caller's name
 */
export function changePeers(
  host: AdminHost,
  operation: PeerChange,
  input: unknown,
  record: (event: NewEvent, done: (outcome: RpcOutcome) => void) => void,
  answer: (outcome: RpcOutcome) => void,
): void {
  let recorded: NewEvent | undefined;
  const audit: Audit = (subject, message, proceed) => {
    recorded = { operation, subject, message };
    record(recorded, (outcome) => (outcome.ok ? proceed() : answer(outcome)));
  };
  const done: Settled = (error) => {
    if (error === undefined) {
      invariant(recorded !== undefined, 'a change of the meta peers has no audit event');
      answer({ ok: true, body: { peers: [...host.peers()] } });
      return;
    }
    const fail = (): void => answer({ ok: false, error });
    if (recorded === undefined) fail();
    else record({ ...recorded, operation: `${operation}.failed`, message: error.message }, fail);
  };
  type AnyChange = (host: AdminHost, input: unknown, audit: Audit, done: Settled) => void;
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the operation's schema let it through
  (PEER_CHANGES[operation] as AnyChange)(host, input, audit, done);
}

function findPeer(host: AdminHost, name: string) {
  return host.peers().find((peer) => peer.name === name);
}

function noPeer(name: string): CachectlError {
  return notFound(`meta peer '${name}'`, 'See: cachectl meta peers');
}
