/** Collects what is wrong with a manifest, so that one run reports all of it. */
import { CachectlError } from '../../model/index.ts';

const SHOWN_MAX = 20;

/** Field names from the top of a document, such as `['tenants', 'shop', 'max-qps']`. */
export type Path = readonly string[];

export interface Place {
  readonly file: string;
  readonly line: number;
}

export const formatPlace = ({ file, line }: Place): string => `${file}:${line}`;

export class Problems {
  readonly #found: Array<Place & { readonly message: string }> = [];

  get count(): number {
    return this.#found.length;
  }

  add(place: Place, path: Path, message: string): void {
    const field = path.length === 0 ? '' : `${path.join('.')}: `;
    this.#found.push({ ...place, message: field + message });
  }

  /** @throws {CachectlError} `ERR_CACHECTL_CONFIG_FILE` with a line for each problem */
  throwIfAny(): void {
    if (this.#found.length === 0) return;
    const problems = this.#found.toSorted((one, other) =>
      one.file === other.file ? one.line - other.line : one.file < other.file ? -1 : 1,
    );
    const lines = problems.slice(0, SHOWN_MAX).map((one) => `${formatPlace(one)}: ${one.message}`);
    if (problems.length > SHOWN_MAX) lines.push(`and ${problems.length - SHOWN_MAX} more`);
    throw new CachectlError('ERR_CACHECTL_CONFIG_FILE', lines.join('\n'), {
      hint: 'Nothing was changed.',
      details: { problems },
    });
  }
}
