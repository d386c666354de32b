import type { Path } from './api.ts';
import type { Sight } from './live.ts';

interface Props {
  readonly sight: Sight;
  readonly path: Path;
  readonly what: string;
}

/** Explains missing data: it is still loading, or the peers are too old to provide it. */
export function Absent({ sight, path, what }: Props) {
  if (sight.absent.has(path)) {
    return <p>No {what} available: the meta peers run an older release.</p>;
  }
  return sight.answers[path] === undefined ? <p class="quiet">Loading …</p> : null;
}
