import { Flags } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';

export const yesFlag = Flags.boolean({ char: 'y', summary: 'Skip the confirmation.' });

/**
 * Asks for confirmation of a destructive operation, unless `--yes` is given. Without a terminal,
 * the operation is refused with exit code 7.
 */
export async function confirmOrRefuse(question: string, flags: { yes: boolean }): Promise<void> {
  if (flags.yes) return;
  if (!canPrompt()) {
    const message = `${question} There is no terminal to confirm on, so nothing was changed`;
    throw new CachectlError('ERR_CACHECTL_REFUSED', message, { hint: 'Confirm with --yes.' });
  }
  const { confirm } = await import('@inquirer/prompts');
  const agreed = await confirm({ message: question, default: false }, promptContext());
  if (!agreed)
    throw new CachectlError('ERR_CACHECTL_REFUSED', 'not confirmed, so nothing was changed');
}

/** The context of one prompt. It writes to stderr, because stdout is for data. */
export function promptContext(): { output: NodeJS.WritableStream; signal: AbortSignal } {
  const end = new AbortController();
  // At the end of input, as with Ctrl-D, readline only pauses stdin, and the prompt would never settle.
  process.stdin.once('pause', () => end.abort());
  return { output: process.stderr, signal: end.signal };
}

/** Whether the command is interactive. */
export function canPrompt(): boolean {
  return process.stdin.isTTY && process.stderr.isTTY && process.env['CI'] === undefined;
}
