/** Faults of processes and of the machines that they run on. */
import { z } from 'zod';
import type { Draws } from '../kernel/keyed-random.ts';
import { count, driftPpm, milliseconds, selector } from './fields.ts';
import { faultKind } from './kind.ts';

export const crash = faultKind({
  kind: 'crash',
  about:
    'Processes die, or their machines lose `power`, immediately or before their nth side effect (`effects`).',
  fields: {
    peers: z.array(selector).min(1),
    /** The process dies, or its machine loses power. */
    how: z.enum(['kill', 'power']),
    /** How a power failure treats unsynced data. */
    unsynced: z.enum(['keep', 'drop', 'mix']),
    /** Dies just before its nth side effect from then on; 0: immediately. */
    effects: count.max(10_000),
    restartMs: milliseconds,
  },
  draw: [
    ({ draws, peer }) => [{ peers: [peer], ...drawDeath(draws) }],
    ({ draws, peer }) => [{ peers: [peer], ...drawDeath(draws) }],
    // A whole zone.
    ({ draws, peers }) => {
      const { zone } = draws.pick(peers);
      const hit = peers.filter((each) => each.zone === zone).map(({ name }) => name);
      return [{ peers: hit, ...drawDeath(draws) }];
    },
    // Rolling crashes.
    ({ draws, names, atMs }) => {
      const gapMs = draws.between(1, 500);
      return names.map((name, i) => ({
        atMs: atMs + i * gapMs,
        peers: [name],
        ...drawDeath(draws),
      }));
    },
  ],
  usual: { effects: count.max(40) },
  inject({ how, unsynced, effects, restartMs }, processes, { restartAfter }) {
    for (const process of new Set(processes)) {
      const die = (): void => {
        if (how === 'kill') process.kill();
        else process.losePower(unsynced);
        restartAfter(process, restartMs);
      };
      if (effects === 0) die();
      else process.dieAtEffect(effects, die);
    }
    const names = processes.map(({ name }) => name).join(', ');
    return how === 'kill' ? `${names}: killed` : `${names}: power lost, ${unsynced} unsynced data`;
  },
  heal: (process) => process.disarm(),
});

export function drawDeath(draws: Draws) {
  return {
    how: draws.pick(['kill', 'power', 'power'] as const),
    unsynced: draws.pick(['keep', 'drop', 'mix', 'mix'] as const),
    effects: draws.chance([2, 3]) ? draws.between(0, 40) : 0,
    restartMs: draws.between(0, draws.chance([2, 3]) ? 300 : 3000),
  };
}

export const wipe = faultKind({
  kind: 'wipe',
  about: 'A machine loses power and all data on its disk.',
  fields: { peer: selector, restartMs: milliseconds },
  draw: [({ draws, peer }) => [{ peer, restartMs: draws.between(0, 2000) }]],
  inject({ restartMs }, process, { restartAfter }) {
    process.losePower('drop');
    process.disk.restart();
    restartAfter(process, restartMs);
    return `${process.name} loses its disk`;
  },
});

export const pause = faultKind({
  kind: 'pause',
  about: 'A process is paused; its machine and clocks keep running.',
  fields: { peer: selector, forMs: milliseconds },
  draw: [
    ({ peer, forMs }) => [{ peer, forMs }],
    ({ draws, lengthMsMax }) => [
      { peer: '@leader', forMs: draws.between(Math.ceil(lengthMsMax / 4), lengthMsMax) },
    ],
  ],
  inject({ forMs }, process, { healAfter }) {
    process.pause();
    healAfter(forMs);
    return `${process.name} is paused for ${forMs} ms`;
  },
  heal: (process) => process.resume(),
});

export const sleep = faultKind({
  kind: 'sleep',
  about: 'A machine is suspended with its monotonic clock; its wall clock `runs` or `stands`.',
  fields: { peer: selector, wallClock: z.enum(['runs', 'stands']), forMs: milliseconds },
  firstId: 50_000,
  draw: [
    ({ draws, names, lengthMsMax }) => {
      const forMs = draws.between(Math.ceil(lengthMsMax / 4), lengthMsMax);
      const wallClock = draws.pick(['runs', 'runs', 'stands'] as const);
      return [{ peer: draws.pick(names), wallClock, forMs }];
    },
  ],
  inject({ wallClock, forMs }, process, { isolate, healAfter }) {
    if (process.status === 'down' || process.isAsleep) return undefined;
    isolate(process, 'both', forMs);
    process.sleep(wallClock === 'runs');
    healAfter(forMs);
    return `${process.name} sleeps for ${forMs} ms, and its wall clock ${wallClock}`;
  },
  heal: (process) => process.wake(),
});

export const slow = faultKind({
  kind: 'slow',
  about: 'Each callback of a process takes the given time.',
  fields: { peer: selector, callbackUs: count.min(1).max(1_000_000), forMs: milliseconds },
  draw: [({ draws, peer, forMs }) => [{ peer, callbackUs: draws.between(100, 5000), forMs }]],
  usual: { callbackUs: count.min(1).max(5000) },
  inject({ callbackUs, forMs }, process, { healAfter }) {
    process.callbackUs = callbackUs;
    healAfter(forMs);
    return `${process.name} takes ${callbackUs} µs per callback for ${forMs} ms`;
  },
  heal(process) {
    process.callbackUs = 0;
  },
});

/** How long an overloaded machine starves its processes, and how long they run in between. */
const STARVED_MS = { min: 200, max: 1500 } as const;
const FED_MS = { min: 20, max: 400 } as const;
/** The maximum number of consecutive starvation periods. */
const STARVED_MAX = 8;

export const starve = faultKind({
  kind: 'starve',
  about: 'Processes on an overloaded machine get no CPU time, so their timers fire late.',
  fields: { peers: z.array(selector).min(1), forMs: milliseconds },
  firstId: 51_000,
  draw: [
    ({ draws, names, atMs }) => {
      const peers = draws.some(
        names,
        draws.pick([
          [1, 3],
          [2, 3],
          [1, 1],
        ] as const),
      );
      return drawStarving(draws, peers.length === 0 ? [draws.pick(names)] : peers, atMs);
    },
    // The leader at that time.
    ({ draws, atMs }) => drawStarving(draws, ['@leader'], atMs),
    // Callbacks are also slow between the starvation periods.
    ({ draws, names, atMs }) => [
      ...names.map((peer) =>
        slow.beside({ atMs, peer, callbackUs: draws.between(100, 2000), forMs: 2000 }),
      ),
      ...drawStarving(draws, names, atMs),
    ],
  ],
  inject({ forMs }, processes, { healAfter }) {
    for (const process of processes) process.starve();
    healAfter(forMs);
    return `${processes.map(({ name }) => name).join(', ')}: no CPU for ${forMs} ms`;
  },
  heal: (process) => process.resume(),
});

function drawStarving(draws: Draws, peers: readonly string[], fromMs: number) {
  let atMs = fromMs;
  return Array.from({ length: draws.between(1, STARVED_MAX) }, () => {
    const one = { atMs, peers: [...peers], forMs: draws.between(STARVED_MS.min, STARVED_MS.max) };
    atMs += one.forMs + draws.between(FED_MS.min, FED_MS.max);
    return one;
  });
}

export const throttle = faultKind({
  kind: 'throttle',
  about: 'A process is held to a percentage of a core; handshakes and messages cost CPU time.',
  fields: { peer: selector, percent: count.min(1).max(100), forMs: milliseconds },
  firstId: 52_000,
  draw: [
    ({ draws, peer, forMs }) => [{ peer, percent: draws.between(1, 10), forMs }],
    ({ draws, lengthMsMax }) => [
      { peer: '@leader', percent: draws.between(1, 4), forMs: 2 * lengthMsMax },
    ],
  ],
  usual: { percent: count.min(1).max(10) },
  inject({ percent, forMs }, process, { healAfter }) {
    process.cpuPercent = percent;
    healAfter(forMs);
    return `${process.name} gets ${percent}% of a core for ${forMs} ms`;
  },
  heal(process) {
    process.cpuPercent = undefined;
  },
});

export const clock = faultKind({
  kind: 'clock',
  about: 'From now on the clocks of a machine drift, and its wall clock jumps.',
  fields: { peer: selector, driftPpm, stepWallMs: z.int().min(-86_400_000).max(86_400_000) },
  draw: [
    ({ draws, peer }) => [
      {
        peer,
        driftPpm: draws.between(-20_000, 20_000),
        stepWallMs: draws.between(-60_000, 60_000),
      },
    ],
  ],
  usual: {
    driftPpm: z.int().min(-20_000).max(20_000),
    stepWallMs: z.int().min(-60_000).max(60_000),
  },
  inject(fault, process) {
    process.clock.setDrift(fault.driftPpm);
    process.clock.stepWall(fault.stepWallMs * 1000);
    return `the clock of ${process.name} drifts by ${fault.driftPpm} ppm and steps by ${fault.stepWallMs} ms`;
  },
});
