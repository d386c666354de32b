/**
 * A coloured word in what a command prints. chalk is loaded only where the colour can be seen, so that
 * commands of a script start without it.
 */
import type { ForegroundColorName } from 'chalk';

/** Colours for the health of a cluster, and of what it consists of. */
export const HEALTH_COLOURS = { healthy: 'green', degraded: 'yellow', down: 'red' } as const;

export async function paint(
  colour: ForegroundColorName,
  text: string,
  stream: NodeJS.WriteStream = process.stdout,
): Promise<string> {
  if (!stream.isTTY && !process.env['FORCE_COLOR']) return text;
  const { chalk, chalkStderr } = await import('./colours.ts');
  return (stream === process.stderr ? chalkStderr : chalk)[colour](text);
}
