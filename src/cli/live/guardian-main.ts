/**
 * The guardian process: `guardian-main MARKER DIRECTORY`. Its standard input is a pipe from
 * `sim live`, with the lines `watch PID`, `forget PID` and `done`. When the pipe closes, for any
 * reason, it kills the run's processes and removes the directory.
 */
import { rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { ProcessTree } from './process-tree.ts';

const POLL_MS = 100;
const KILL_GAP_MS = 20;
const KILL_ROUNDS_MAX = 500;

const [marker, directory] = process.argv.slice(2);
// A supervisor may signal every process at once, and this one must outlive the others.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT']) process.on(signal, () => {});
process.stderr.on('error', () => {});

async function guard(): Promise<void> {
  const tree = new ProcessTree(marker);
  const polling = setInterval(() => tree.poll(), POLL_MS);
  let isOrderly = false;
  for await (const line of createInterface(process.stdin)) {
    const [order, pid] = line.split(' ');
    if (order === 'watch') tree.groups.add(Number(pid));
    else if (order === 'forget') tree.groups.delete(Number(pid));
    else isOrderly = true;
  }
  clearInterval(polling);

  const killed = new Set<number>();
  let running = tree.kill();
  for (let round = 0; running.length > 0 && round < KILL_ROUNDS_MAX; round++) {
    for (const pid of running) killed.add(pid);
    await sleep(KILL_GAP_MS);
    running = tree.kill();
  }
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });

  const say = (message: string): void => void process.stderr.write(`${message}\n`);
  if (!isOrderly)
    say('cachectl was killed: stopped the command and the cluster, and removed its files.');
  else if (killed.size > 0)
    say(`Killed the processes that the command left running: ${[...killed].join(', ')}.`);
  if (running.length > 0) say(`Warning: could not kill ${running.join(', ')}`);
}

// Not a top-level await: see `checkWorkerPaths` in scripts/program.ts.
void guard();
