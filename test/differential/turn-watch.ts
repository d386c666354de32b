/**
 * Preloaded into a node. From `SIGUSR2` on, it prints the CPU time of each long turn of the event loop,
 * during which the node answers no client. Measured from outside, that would include the time that
 * the observer waits for a core.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

const PRINTED_MS_MIN = 10;

function usedMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

/**
 * Loading the sources and instrumenting Lua leave about 20 MB of garbage and gaps. V8 would compact
 * them in one pause, during whichever script comes next to its limit.
 */
function collectGarbageOfStart(): void {
  setFlagsFromString('--expose-gc');
  runInNewContext('gc(); gc()');
}

process.once('SIGUSR2', () => {
  collectGarbageOfStart();
  console.log('watching turns');
  let beforeMs = usedMs();
  setInterval(() => {
    const turnMs = usedMs() - beforeMs;
    beforeMs += turnMs;
    if (turnMs >= PRINTED_MS_MIN) console.log(`a turn took ${Math.round(turnMs)} ms`);
  }, 1).unref();
});
