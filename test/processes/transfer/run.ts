/** `import` and `export` as processes. */
import { startCachectl, type Started } from '../../harness/cachectl.ts';
import { until } from '../../harness/until.ts';

type Variables = Readonly<Record<string, string>>;

export const urlOf = ({ port }: { readonly port: number }): string => `redis://127.0.0.1:${port}`;

/** Selects a cache node. */
export const at = ({ port }: { readonly port: number }): Variables => ({
  CACHECTL_ADDRESS: `127.0.0.1:${port}`,
});

/** `text` is standard output followed by standard error. */
export async function resultOf(command: Started) {
  const { exit, out, words } = await command.ended();
  return { exit, out, text: out + words };
}

export async function run(args: readonly string[], variables: Variables = {}) {
  await using command = startCachectl(args, variables);
  return await resultOf(command);
}

/** Starts a command with `--live`. */
export function startLive(args: readonly string[], variables: Variables) {
  const command = startCachectl([...args, '--live'], variables);
  let words = '';
  command.process.stderr?.on('data', (chunk) => (words += String(chunk)));
  return Object.assign(command, {
    async untilInSync(timeoutMs?: number): Promise<void> {
      const hasEnded = (): boolean => command.process.exitCode !== null;
      await until('it is in sync', () => words.includes('In sync') || hasEnded(), timeoutMs);
      if (hasEnded()) throw new Error(`${args[0]} has ended: ${words}`);
    },
    cutOver() {
      command.process.kill('SIGINT');
      return resultOf(command);
    },
  });
}
