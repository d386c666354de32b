/**
 * Writes the metadata to a migration's destination. All peers write the same state, so a late
 * writer changes nothing.
 */
import { CachectlError, METADATA_KEYS } from '../../model/index.ts';
import {
  asClusterId,
  handOverTo,
  preparePeer,
  type PeerId,
  type StorageError,
} from '../../raft/index.ts';
import { SystemError, type ClientRuntime, type Runtime } from '../../base/runtime/index.ts';
import {
  connectStore,
  formatStoreAddress,
  seedStore,
  type StoreAddress,
} from '../external/index.ts';
import { newPeerId } from '../group/index.ts';
import { StoreMachine, type MetadataStore } from '../store/index.ts';
import { encodeDestination, type Destination } from './destination.ts';
import { currentDirectory, nextDirectory } from './directories.ts';

/** An error is retried, unless it is a `CachectlError`, which needs an operator's action. */
type Written = (error: Error | undefined) => void;

export interface Origin {
  readonly runtime: Runtime;
  /** The network for reaching external stores. */
  readonly storeNetwork: ClientRuntime['network'];
  readonly store: MetadataStore;
  readonly name: string;
  /** The group's name. */
  readonly cluster: string;
  /** This peer's own data directory, if it has one. */
  readonly directory: string | undefined;
}

/** @param done gets why the store is unreachable; empty if it is reachable */
export function tryStore(
  { runtime: { timers }, storeNetwork: network }: Origin,
  address: StoreAddress,
  done: (message: string) => void,
): void {
  const store = connectStore({ timers, network }, address);
  // Any answer is enough, even that the key is absent.
  store.read('identity', (error) => {
    store.close();
    done(error === undefined ? '' : error.message);
  });
}

/** @param isDryRun a dry run before the cutover, while the state may still change */
export function bringToStore(
  origin: Origin,
  address: StoreAddress,
  isDryRun: boolean,
  done: Written,
): void {
  const { runtime, storeNetwork: network, cluster, store } = origin;
  const view = store.view();
  const settings = view.get(METADATA_KEYS.settings)?.value ?? '';
  const name = isDryRun ? `rehearsal ${settings}` : `revision ${view.revision} of ${settings}`;
  const target = connectStore({ timers: runtime.timers, network }, address);
  const stateMachine = stateOf(origin, undefined);
  const nowMs = Math.floor(runtime.clock.wallUs() / 1000);
  const seed = { store: target, cluster, origin: name, stateMachine, nowMs, isDryRun };
  seedStore(seed, (error) => {
    target.close();
    const isRefused = error instanceof SystemError && error.code === 'EACCES';
    if (!isRefused || isDryRun) done(error);
    else {
      const message = `the metadata has moved to ${formatStoreAddress(address)}, which rejects this peer: ${error.message}`;
      const hint = 'Start it with --store and the user of that store.';
      done(new CachectlError('ERR_CACHECTL_FAILED', message, { hint }));
    }
  });
}

/**
 * Creates a directory for a migration back from an external store, and checks that the state fits.
 *
 * @param from the store that has the metadata until the cutover
 * @param done gets the directory's member ID, or an error
 */
export function prepareDirectory(
  origin: Origin,
  from: StoreAddress,
  done: (member: PeerId | Error) => void,
): void {
  const { runtime, name, cluster, directory } = origin;
  if (directory === undefined) {
    const message = `${name} has no data directory: restart the peers one at a time with both --data-dir and --store`;
    runtime.timers.defer(() => done(new Error(message)));
    return;
  }
  nextDirectory(runtime.disk, directory, (error, next) => {
    if (error !== undefined) {
      done(error);
      return;
    }
    const member = newPeerId(name, runtime.random);
    const stateMachine = stateOf(origin, { kind: 'store', address: from, isThere: true });
    const seed = { runtime, cluster: asClusterId(cluster), directory: next, stateMachine };
    preparePeer(seed, member, (fault) => done(fault ?? member));
  });
}

/** Writes the state into the directory that was prepared for it. */
export function bringToDirectory(
  origin: Origin,
  { members }: Destination & { readonly kind: 'directories' },
  done: Written,
): void {
  const { runtime, name, cluster, directory } = origin;
  const refuse = (reason: string, hint: string): void => {
    const message = `the metadata has moved to the peers' data directories, and ${reason}`;
    done(new CachectlError('ERR_CACHECTL_FAILED', message, { hint }));
  };
  if (directory === undefined) {
    const hint =
      'Start it with the --data-dir that it had during the migration, and without --store.';
    runtime.timers.defer(() => refuse(`${name} was started without one`, hint));
    return;
  }
  currentDirectory(runtime.disk, directory, (error, current) => {
    if (error !== undefined) {
      done(error);
      return;
    }
    const stateMachine = stateOf(origin, undefined);
    const seed = { runtime, cluster: asClusterId(cluster), directory: current, stateMachine };
    handOverTo(seed, members, (fault: StorageError | undefined) => {
      if (fault?.code !== 'foreign') done(fault);
      else {
        const hint = `If the directory is lost: cachectl meta remove ${name}, start it with an empty --data-dir and without --store, then cachectl meta add ${name} ADDRESS.`;
        refuse(`the directory of ${name} is not the one prepared by the migration`, hint);
      }
    });
  });
}

/** The state to copy, identical on all peers at the same revision. */
function stateOf(
  { runtime, store }: Pick<Origin, 'runtime' | 'store'>,
  moved: Destination | undefined,
): StoreMachine {
  const view = store.view();
  const kept = view.list('').filter(({ key }) => key !== METADATA_KEYS.moved);
  const machine = new StoreMachine(runtime.timers);
  const { revision } = view;
  const last = { key: METADATA_KEYS.moved, createRevision: revision, modRevision: revision };
  const entries =
    moved === undefined ? kept : [...kept, { ...last, value: encodeDestination(moved) }];
  machine.keyspace.replace(revision, entries, []);
  return machine;
}
