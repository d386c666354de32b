/** Enumerates or samples the disk states that a power failure can leave. */
import type { Choose } from './disk-files.ts';
import type { Draws } from './keyed-random.ts';

/**
 * Yields each outcome of a procedure that makes choices once, up to `limit`.
 *
 * The first outcome takes option 0 everywhere. Choices may depend on earlier ones: the decision
 * tree is discovered by rerunning the procedure.
 */
export function* everyChoice<T>(make: (choose: Choose) => T, limit = Infinity): Generator<T> {
  const path: Array<{ taken: number; options: number }> = [];
  for (let made = 0; made < limit; made += 1) {
    let depth = 0;
    const outcome = make((options) => {
      if (depth === path.length) path.push({ taken: 0, options });
      return path[depth++].taken;
    });
    yield outcome;
    while (path.length > 0 && path[path.length - 1].taken + 1 === path[path.length - 1].options) {
      path.pop();
    }
    if (path.length === 0) return;
    path[path.length - 1].taken += 1;
  }
}

/** How a power failure treats unsynced data. */
export type CrashMode = 'keep' | 'drop' | 'mix';

/** `keep` all, `drop` all, or `mix`: decide for each piece, which tears and reorders writes. */
export function chooseBy(mode: CrashMode, draws: Draws): Choose {
  switch (mode) {
    case 'keep':
      return (options) => options - 1;
    case 'drop':
      return () => 0;
    case 'mix':
      return (options) => draws.below(options);
  }
}
