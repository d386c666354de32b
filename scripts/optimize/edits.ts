/** Edits source text by syntax tree positions. */
import { parseSync, type Program } from 'oxc-parser';

export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

export function parse(code: string, lang: 'js' | 'ts' = 'js'): Program {
  const { program, errors } = parseSync(`module.${lang}`, code, { sourceType: 'module' });
  if (errors.length > 0) throw new Error(errors[0].message);
  return program;
}

const isInsertion = ({ start, end }: Edit): number => Number(start === end);

/** An edit inside another is ignored. An insertion goes before any other edit at its position. */
export function edited(code: string, edits: readonly Edit[]): string {
  const ordered = edits.toSorted(
    (one, other) =>
      one.start - other.start || isInsertion(other) - isInsertion(one) || other.end - one.end,
  );
  let result = '';
  let at = 0;
  for (const { start, end, text } of ordered) {
    if (start < at) continue;
    result += code.slice(at, start) + text;
    at = end;
  }
  return result + code.slice(at);
}
