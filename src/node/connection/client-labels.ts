/** Accounts for the memory of a client's name, library name and tracking prefixes. */
import type { Session } from './session.ts';
import type { TrackingMode } from '../notifications/tracking-mode.ts';

/** The memory overhead of a prefix. */
const PREFIX_BYTES = 50;

/** Call after any of them changes. They count as input. */
export function countLabels(session: Session, mode: TrackingMode | undefined): void {
  const { name, libraryName, libraryVersion } = session;
  const prefixes = mode?.prefixes ?? [];
  session.labelBytes =
    name.length +
    libraryName.length +
    libraryVersion.length +
    prefixes.reduce((sum, prefix) => sum + PREFIX_BYTES + prefix.length, 0);
}
