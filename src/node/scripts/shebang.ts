/** Parses a script's optional first line, `#!lua flags=…`. */

export interface Heading {
  readonly mayWrite: boolean;
  /** When memory is full: reject the script, run it anyway, or decide at its first write. */
  readonly onFull: 'refuse' | 'allow' | 'first write';
  /** Why the script is refused. */
  readonly problem?: string;
  /** The length of the line. */
  readonly bytes: number;
}

/** In the order in which Redis lists them. */
export const FLAGS: readonly string[] = [
  ...['no-writes', 'allow-oom', 'allow-stale', 'no-cluster', 'allow-cross-slot-keys'],
];
const NONE: Heading = { mayWrite: true, onFull: 'first write', bytes: 0 };

/** @param script decoded as Latin-1 */
export function readHeading(script: string): Heading {
  if (!script.startsWith('#!')) return NONE;
  const end = script.indexOf('\n');
  const refuse = (problem: string): Heading => ({ ...NONE, problem: `ERR ${problem}` });
  if (end === -1) return refuse('Invalid script shebang');
  const [engine, ...options] = script.slice(0, end).trim().split(/\s+/);
  if (engine !== '#!lua') return refuse(`Unexpected engine in script shebang: ${engine}`);
  const flags: string[] = [];
  for (const option of options) {
    if (!option.startsWith('flags=')) return refuse(`Unknown lua shebang option: ${option}`);
    flags.push(...option.slice('flags='.length).split(',').filter(Boolean));
  }
  const unknown = flags.find((flag) => !FLAGS.includes(flag));
  if (unknown !== undefined) return refuse(`Unexpected flag in script shebang: ${unknown}`);
  return { ...headingOfFlags(flags), bytes: end };
}

/** What the flags of a script or a function allow. */
export function headingOfFlags(flags: readonly string[]): Heading {
  const mayWrite = !flags.includes('no-writes');
  const onFull = mayWrite && !flags.includes('allow-oom') ? 'refuse' : 'allow';
  return { mayWrite, onFull, bytes: 0 };
}
