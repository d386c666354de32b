import type { Path } from './api.ts';
import type { LiveState } from './live.ts';

interface Props {
  readonly liveState: LiveState;
  readonly path: Path;
  readonly what: string;
}

/** Explains missing data: it is still loading, or the peers are too old to provide it. */
export function Absent({ liveState, path, what }: Props) {
  if (liveState.absent.has(path)) {
    return <p>No {what} available: the meta peers run an older release.</p>;
  }
  return liveState.answers[path] === undefined ? <p class="quiet">Loading …</p> : null;
}
