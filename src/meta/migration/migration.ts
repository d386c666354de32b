/**
 * Migrates the metadata of a running cluster to another store.
 *
 * The leader checks that every peer reaches the destination, and that the state can be written
 * there. Then one commit marks the metadata as moved. That is the cutover: afterwards no commit
 * succeeds here, and no heartbeat is answered. Each peer that applies it fences the old leader,
 * copies the state (which is the same on every peer) and continues at the destination. So a peer
 * that is interrupted, or restarted with its old settings, also ends up there.
 */
import { CachectlError, formatAddress, METADATA_KEYS } from '../../model/index.ts';
import { asPeerId, type PeerId } from '../../raft/index.ts';
import type { Address } from '../../base/runtime/index.ts';
import {
  formatStoreAddress,
  parseStoreAddress,
  STORE_FORM,
  type StoreAddress,
} from '../external/index.ts';
import { askIdentity, type Identity } from '../group/index.ts';
import {
  EMBEDDED,
  encodeDestination,
  movedTo,
  nameOfDestination,
  type Destination,
} from './destination.ts';
import {
  bringToDirectory,
  bringToStore,
  prepareDirectory,
  tryStore,
  type Origin,
} from './targets.ts';

type Settled = (error: CachectlError | undefined) => void;

/** A peer's answer to whether it can migrate to a destination. */
export type Reach = Required<Pick<Identity, 'reach'>> & Pick<Identity, 'member'>;

export interface MigrationHost extends Origin {
  /** The external store that has the metadata now; undefined for the peers' own directories. */
  readonly keptIn: string | undefined;
  readonly token: string | undefined;
  readonly self: PeerId;
  /** The members' addresses. */
  members(): ReadonlyMap<PeerId, Address>;
  /** Fences the current leader, even if it has not seen the cutover yet. */
  seal(done: (error: Error | undefined) => void): void;
  /** Called once. */
  onMoved(to: Destination): void;
}

const COMMIT_MS = 5000;
const REACH_MS = 3000;

export class Migration {
  readonly #host: MigrationHost;
  #to: Destination | undefined;
  #isBrought = false;
  /** The member ID for which this peer's directory was prepared. */
  #member: PeerId | undefined;
  /** Callbacks waiting for that preparation. */
  #waiting: Array<(reach: Reach) => void> = [];
  /** The stores that this peer was asked about, with credentials, which are never persisted. */
  readonly #stores = new Map<string, StoreAddress>();

  constructor(host: MigrationHost) {
    this.#host = host;
  }

  /** Whether this peer knows that the metadata has moved. */
  get isOver(): boolean {
    return this.#to !== undefined;
  }

  /** Must be called after each change of the metadata. */
  tick(): void {
    const to = movedTo(this.#host.store.view());
    if (to !== undefined) this.#leaveFor(to);
  }

  /** Called when the other peers have migrated the metadata to `store` without this one. */
  isElsewhere(store: string): void {
    const address = parseStoreAddress(store);
    if (address !== undefined) this.#leaveFor({ kind: 'store', address, isThere: true });
  }

  /**
   * Runs a migration, on the leader. `done` is called after the cutover or a failure.
   *
   * @param to a store, or `embedded`
   * @param beforeChange called once all checks have passed, with the destination but not its
   * credentials
   */
  migrate(
    to: string,
    done: Settled,
    beforeChange = (_place: string, proceed: () => void): void => proceed(),
  ): void {
    const commit = (destination: Destination): void =>
      beforeChange(nameOfDestination(destination), () => this.#commit(destination, done));
    const { keptIn } = this.#host;
    const address = parseStoreAddress(to);
    if (address === undefined && to !== EMBEDDED) {
      const message = `to is '${to}', which is neither '${EMBEDDED}' nor ${STORE_FORM}`;
      done(new CachectlError('ERR_CACHECTL_VALUE', message));
      return;
    }
    if (address === undefined ? keptIn === undefined : formatStoreAddress(address) === keptIn) {
      done(conflict('the metadata is already in that store'));
      return;
    }
    this.#askAll(to, (members, faults) => {
      if (faults.length > 0) {
        done(conflict(`the metadata was not migrated: ${faults.join('; ')}`));
      } else if (address === undefined) {
        commit({ kind: 'directories', members });
      } else {
        bringToStore(this.#host, address, true, (error) => {
          if (error === undefined) commit({ kind: 'store', address, isThere: false });
          else done(conflict(error.message));
        });
      }
    });
  }

  /** Checks that this peer can migrate to `to`, and prepares it to. */
  reach(to: string, done: (reach: Reach) => void): void {
    const { runtime, keptIn } = this.#host;
    const address = parseStoreAddress(to);
    if (address !== undefined) {
      this.#stores.set(formatStoreAddress(address), address);
      tryStore(this.#host, address, (message) => done({ reach: message }));
      return;
    }
    const from = keptIn === undefined ? undefined : parseStoreAddress(keptIn);
    if (to !== EMBEDDED || from === undefined) {
      runtime.timers.defer(() => done({ reach: `it does not support '${to}'` }));
      return;
    }
    const member = this.#member;
    if (member !== undefined) {
      runtime.timers.defer(() => done({ reach: '', member }));
      return;
    }
    this.#waiting.push(done);
    if (this.#waiting.length > 1) return;
    prepareDirectory(this.#host, from, (prepared) => {
      const isReady = !(prepared instanceof Error);
      if (isReady) this.#member = prepared;
      const reach = isReady ? { reach: '', member: prepared } : { reach: prepared.message };
      for (const answer of this.#waiting.splice(0)) answer(reach);
    });
  }

  /**
   * Copies the committed state to the destination.
   *
   * @param done gets a `CachectlError` if retrying cannot help
   */
  bring(done: (error: Error | undefined) => void): void {
    const to = this.#to;
    if (to === undefined || this.#isBrought || (to.kind === 'store' && to.isThere)) {
      this.#host.runtime.timers.defer(() => done(undefined));
      return;
    }
    const end = (error: Error | undefined): void => {
      this.#isBrought = error === undefined;
      done(error);
    };
    this.#host.seal((error) => {
      if (error !== undefined) end(error);
      else if (to.kind === 'store') bringToStore(this.#host, to.address, false, end);
      else bringToDirectory(this.#host, to, end);
    });
  }

  #leaveFor(to: Destination): void {
    if (this.#to !== undefined) return;
    const known = to.kind === 'store' && this.#stores.get(formatStoreAddress(to.address));
    this.#to = known ? { ...to, address: known } : to;
    this.#host.onMoved(this.#to);
  }

  /**
   * @param done gets the new members for `embedded`, and the errors of peers that cannot migrate
   */
  #askAll(
    to: string,
    done: (members: ReadonlyMap<PeerId, Address>, faults: readonly string[]) => void,
  ): void {
    const { runtime, token, self } = this.#host;
    const all = [...this.#host.members()];
    const members = new Map<PeerId, Address>();
    const faults: string[] = [];
    let left = all.length;
    if (left === 0) done(members, ['the group is still bootstrapping']);
    for (const [peer, address] of all) {
      const take = ({ reach, member }: Pick<Identity, 'reach' | 'member'>): void => {
        const fault = reach ?? 'it runs an earlier release';
        if (fault !== '') faults.push(`${formatAddress(address)} cannot migrate: ${fault}`);
        if (member !== undefined) members.set(asPeerId(member), address);
        left--;
        if (left === 0) done(members, faults);
      };
      if (peer === self) this.reach(to, take);
      else {
        askIdentity(runtime, { address, token, reach: to }, REACH_MS, (answer) =>
          take(answer.kind === 'identity' ? answer.identity : { reach: 'it does not answer' }),
        );
      }
    }
  }

  #commit(to: Destination, done: Settled): void {
    const changes = [
      { kind: 'put', key: METADATA_KEYS.moved, value: encodeDestination(to) },
    ] as const;
    this.#host.store.commit({ compares: [], changes }, COMMIT_MS, (outcome) => {
      if (outcome.kind === 'committed') done(undefined);
      else if (outcome.kind === 'unknown') {
        done(conflict('the outcome of the migration is not known yet: see cachectl meta peers'));
      } else {
        const message = 'the metadata was not migrated, because nothing can be committed now';
        done(conflict(message));
      }
    });
  }
}

const conflict = (message: string): CachectlError =>
  new CachectlError('ERR_CACHECTL_CONFLICT', message);
