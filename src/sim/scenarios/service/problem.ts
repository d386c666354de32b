/** The problem type of scenario checks, and a helper for unknown names. */
import { suggest } from '../../../model/suggest.ts';
import type { Problem } from '../scenario-source.ts';

export type { Problem };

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
  yield { path, message: `there is no ${what} '${name}'; ${hint}` };
}
