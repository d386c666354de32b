/** What the checks of a scenario report. */
import { suggest } from '../../cluster/suggest.ts';

export interface Problem {
  readonly path: readonly PropertyKey[];
  readonly words: string;
}

/** Reports a name that is not among the known ones. */
export function* unknown(
  path: readonly PropertyKey[],
  what: string,
  name: string,
  known: readonly string[],
): Generator<Problem> {
  if (known.includes(name)) return;
  const near = suggest(name, known);
  const hint =
    near !== undefined
      ? `did you mean '${near}'?`
      : known.length === 0
        ? 'there are none'
        : `expected one of ${known.join(', ')}`;
  yield { path, words: `there is no ${what} '${name}'; ${hint}` };
}
