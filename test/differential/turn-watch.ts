/**
 * Preloaded into a node. From `SIGUSR2` on, it prints the CPU time of each long turn of the event loop,
 * during which the node answers no client. Measured from outside, that would include the time that
 * the observer waits for a core.
 */
const PRINTED_MS_MIN = 10;

function usedMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

process.once('SIGUSR2', () => {
  let beforeMs = usedMs();
  setInterval(() => {
    const turnMs = usedMs() - beforeMs;
    beforeMs += turnMs;
    if (turnMs >= PRINTED_MS_MIN) console.log(`a turn took ${Math.round(turnMs)} ms`);
  }, 1).unref();
});
