/** Starts the guardian, the process that cleans up after a run even if this one is killed. */
import { spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ProcessTree } from './process-tree.ts';

/** Found from the launcher, because the bundler may move this module. */
function mainOf(program: string): string {
  const root = join(realpathSync(program), '../..');
  const source = join(root, 'src/cli/live/guardian-main.ts');
  return existsSync(source) ? source : join(root, 'program/cli/live/guardian-main.js');
}

export class Guardian {
  /** The run's directory. The caller creates it, now that the guardian knows its name. */
  readonly directory: string;
  /** A variable that every process of the run must have in its environment. */
  readonly marker: Readonly<Record<string, string>>;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  /** Used only if the guardian has died. */
  readonly #fallback: ProcessTree;

  /** @param program the path of `bin/cachectl.js` */
  constructor(program: string, warn: (message: string) => void) {
    const id = randomBytes(8).toString('hex');
    const marker = `CACHECTL_LIVE_RUN=${id}`;
    this.directory = join(tmpdir(), `cachectl-live-${id}`);
    this.marker = { CACHECTL_LIVE_RUN: id };
    this.#fallback = new ProcessTree(marker);
    // Detached, so that a signal to this process group does not reach it.
    this.#child = spawn(process.execPath, [mainOf(program), marker, this.directory], {
      stdio: ['pipe', 'ignore', 'inherit'],
      detached: true,
    });
    this.#child.stdin?.on('error', () => {});
    this.#exited = new Promise((resolve) => this.#child.on('exit', resolve).on('error', resolve));
    void this.#exited.then(() => {
      if (this.#child.exitCode === 0) return;
      warn(
        'the cleanup process has died: if cachectl is killed now, processes will be left behind',
      );
    });
  }

  /** @param pid the leader of a process group; 0 if the process could not be started */
  watch(pid: number): void {
    if (pid <= 0) return;
    this.#fallback.groups.add(pid);
    this.#child.stdin?.write(`watch ${pid}\n`);
  }

  /** Call once a group is gone, because its id can be reused. */
  forget(pid: number): void {
    this.#fallback.groups.delete(pid);
    this.#child.stdin?.write(`forget ${pid}\n`);
  }

  /** Resolves once all processes of the run and its directory are gone. */
  async close(): Promise<void> {
    this.#child.stdin?.end('done\n');
    await this.#exited;
    if (this.#child.exitCode === 0) return;
    this.#fallback.kill();
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }
}
