/** Runs seeds in child processes. Threads would not do: a program can tell that it runs in one. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { SeedOutcome } from './run.ts';

/** The first message to a child. The others are seeds. */
export interface SeedJob {
  readonly name: string;
  readonly text: string;
  readonly options: object;
}

/** The flags that decide how the `setup` module is loaded. A test runner adds many others. */
const INHERITED_FLAG = /^--(?:conditions|env-file|max-old-space-size)=/;

/**
 * Runs the seeds from `first` to `last`, and stops after a failure.
 *
 * @returns the outcomes from `first` on, up to the first failure; so they do not depend on `jobs`
 */
export async function runSeeds(
  job: SeedJob,
  { first, last, jobs }: Readonly<Record<'first' | 'last' | 'jobs', number>>,
  signal: AbortSignal | undefined,
): Promise<SeedOutcome[]> {
  const file = import.meta.url.endsWith('.ts') ? './seed-worker.ts' : './seed-worker.js';
  const execArgv = process.execArgv.filter((flag) => INHERITED_FLAG.test(flag));
  const outcomes: SeedOutcome[] = [];
  let [next, end] = [first, last];
  const children = Array.from({ length: Math.min(jobs, last - first + 1) }, () =>
    fork(fileURLToPath(new URL(file, import.meta.url)), {
      ...{ execArgv, serialization: 'advanced' },
      stdio: ['ignore', 2, 2, 'ipc'],
    }),
  );
  const work = async (child: ChildProcess): Promise<void> => {
    const exited = once(child, 'exit').then(([code, cause]: unknown[]) => {
      throw new Error(`simulate: a process for \`jobs\` ended with ${String(code ?? cause)}`);
    });
    exited.catch(() => {});
    child.send(job);
    for (let seed = next++; seed <= end; seed = next++) {
      child.send(seed);
      const answer = once(child, 'message', signal === undefined ? {} : { signal });
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- sent by `seed-worker.ts`
      const [outcome] = (await Promise.race([answer, exited])) as [SeedOutcome];
      outcomes[seed - first] = outcome;
      if (outcome.hasFailed) end = Math.min(end, seed);
    }
  };
  try {
    await Promise.all(children.map(work));
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  } finally {
    for (const child of children) child.kill('SIGKILL');
  }
  return outcomes.slice(0, end - first + 1);
}
