/**
 * Colours a word of output. chalk is loaded only if the colour is visible, so that commands in
 * scripts start faster.
 */
import type { ForegroundColorName } from 'chalk';

/** The colours for the health of a cluster or shard. */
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
