/**
 * Opens a peer on an external store: checks that the store is usable, and waits while it is
 * unreachable.
 */
import { runCoroutine, waitFor, type Coroutine } from '../../base/runtime/coroutine.ts';
import { SystemError } from '../../base/runtime/index.ts';
import { ExternalPeer } from './external-peer.ts';
import type { ExternalStore, ExternalWrite, WriteOutcome } from './external-store.ts';
import type { ExternalPeerOptions } from './host.ts';
import { read, refuseUnfit } from './log-follower.ts';
import { decodeIdentity, encodeIdentity, KEYS } from './records.ts';

export type ExternalPeerOpening =
  | { readonly error: undefined; readonly peer: ExternalPeer }
  /** The message names the problem and the fix. */
  | { readonly error: Error };

const AGAIN_MS = 500;

export function openExternalPeer(
  options: ExternalPeerOptions,
  done: (opening: ExternalPeerOpening) => void,
): void {
  const { runtime, store } = options;
  // Shared by all attempts, because entries applied to the state machine stay applied.
  const peer = new ExternalPeer(options);
  let hasWarned = false;
  const attempt = (): void => {
    runCoroutine(openSteps(options, peer), (outcome) => {
      if ('value' in outcome) {
        peer.start();
        done({ error: undefined, peer });
        return;
      }
      const { thrown } = outcome;
      if (!(thrown instanceof SystemError) || thrown.code === 'EACCES') {
        const reason = thrown instanceof Error ? thrown.message : String(thrown);
        const way = 'Start this peer with --store and a user that has read and write access';
        const message = thrown instanceof SystemError ? `${reason}. ${way}` : reason;
        done({ error: new Error(`the store at ${store.place} cannot be used: ${message}`) });
        return;
      }
      if (!hasWarned) {
        const reason = thrown.message;
        runtime.log.write('warn', `waiting for the store at ${store.place}`, { reason });
      }
      hasWarned = true;
      runtime.timers.after(AGAIN_MS, attempt);
    });
  };
  attempt();
}

function* openSteps(
  { store, cluster, runtime }: ExternalPeerOptions,
  peer: ExternalPeer,
): Coroutine<void> {
  yield* refuseUnfit(store);
  yield* identify(store, cluster, Math.floor(runtime.clock.wallUs() / 1000));
  yield* peer.log.catchUp();
}

/** Claims the prefix for this cluster. Fails without a write if it belongs to another one. */
function* identify(store: ExternalStore, cluster: string, nowMs: number): Coroutine<void> {
  let found = yield* read(store, KEYS.identity);
  if (found === undefined) {
    yield* demand(store, {
      key: KEYS.identity,
      bytes: encodeIdentity({ cluster, origin: '', isWhole: true, foundedAtMs: nowMs }),
      expected: 'absent',
      demands: [],
    });
    // Another peer may have won the race.
    found = yield* read(store, KEYS.identity);
  }
  const identity = found && decodeIdentity(found.bytes);
  if (identity !== undefined && identity.cluster !== cluster) {
    const message = `it holds the metadata of cluster '${identity.cluster}', not '${cluster}': correct --cluster, or give this cluster a prefix of its own`;
    throw new Error(message);
  }
  if (identity?.isWhole === false) {
    throw new SystemError('EAGAIN', 'the metadata is still being copied to it');
  }
  // Check write access now, not when this peer has to take over.
  yield* demand(store, { key: KEYS.probe, bytes: new Uint8Array(1), expected: 'any', demands: [] });
}

/** A required write. A full store is tolerated, because it is readable and may get space again. */
function* demand(store: ExternalStore, write: ExternalWrite): Coroutine<void> {
  const outcome = yield* waitFor<WriteOutcome>((done) => store.write(write, done));
  if (outcome.kind !== 'refused') return;
  if (outcome.reason === 'forbidden') throw new Error(outcome.message);
  // Without the identity record, another cluster could claim the prefix.
  if (write.key === KEYS.identity) throw new SystemError('ENOSPC', outcome.message);
}
