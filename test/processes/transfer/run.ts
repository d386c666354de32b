/** `import` and `export` as processes. */
import { startCachectl } from '../../harness/cachectl.ts';
import { until } from '../../harness/until.ts';

type Variables = Readonly<Record<string, string>>;

export const urlOf = ({ port }: { readonly port: number }): string => `redis://127.0.0.1:${port}`;

/** Selects a cache node. */
export const at = ({ port }: { readonly port: number }): Variables => ({
  CACHECTL_ADDRESS: `127.0.0.1:${port}`,
});

/** Starts a command with `--live`. */
export function startLive(args: readonly string[], variables: Variables) {
  const command = startCachectl([...args, '--live'], variables);
  return Object.assign(command, {
    async untilInSync(timeoutMs?: number): Promise<void> {
      const hasEnded = (): boolean => command.process.exitCode !== null;
      await until('it is in sync', () => command.log.includes('In sync') || hasEnded(), {
        timeoutMs,
      });
      if (hasEnded()) throw new Error(`${args[0]} has ended: ${command.log}`);
    },
    cutOver() {
      command.process.kill('SIGINT');
      return command.ended();
    },
  });
}
