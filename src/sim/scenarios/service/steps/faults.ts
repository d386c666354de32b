/** Timeline steps that inject faults. */
import { z } from 'zod';
import { about, whom } from '../fields.ts';
import { duration } from '../kinds.ts';
import { stepKind, type Names } from './step.ts';

/** Later than the end of any run. */
const NEVER_MS = 86_400_000;

const lasts = about(duration, 'How long it lasts.');

export const crash = stepKind({
  do: 'crash',
  about: 'Processes die, or their machines lose power.',
  fields: {
    who: whom,
    how: z.enum(['kill', 'power']).default('kill'),
    restart: about(duration, 'Time until they restart. Default: after the run ends.').optional(),
  },
  faults: ({ who, how, restart }, names) => [
    {
      kind: 'crash',
      peers: names(who),
      how,
      unsynced: 'mix',
      effects: 0,
      restartMs: restart ?? NEVER_MS,
    },
  ],
  draw: ({ fc, anybody, lasts: restart }) => ({
    who: anybody,
    how: fc.constantFrom('kill', 'power'),
    restart,
  }),
});

export const pause = stepKind({
  do: 'pause',
  about: 'Processes are paused; their machines and clocks keep running.',
  fields: { who: whom, for: lasts },
  faults: ({ who, for: forMs }, names) =>
    names(who).map((peer) => ({ kind: 'pause', peer, forMs })),
  draw: (drawing) => ({ who: drawing.anybody, for: drawing.lasts }),
});

export const sleep = stepKind({
  do: 'sleep',
  about: 'Machines are suspended.',
  fields: {
    who: whom,
    for: lasts,
    wallClock: about(
      z.enum(['runs', 'stands']),
      'Whether the wall clock is right when it wakes.',
    ).default('runs'),
  },
  faults: ({ who, wallClock, for: forMs }, names) =>
    names(who).map((peer) => ({ kind: 'sleep', peer, wallClock, forMs })),
  draw: ({ fc, node, ...drawing }) => ({
    who: node,
    for: drawing.lasts,
    wallClock: fc.constantFrom('runs', 'stands'),
  }),
});

export const isolate = stepKind({
  do: 'isolate',
  about: 'Processes are isolated from incoming traffic, outgoing traffic, or both.',
  fields: {
    who: whom,
    hears: about(z.boolean(), 'Whether they receive traffic.').default(false),
    speaks: about(z.boolean(), 'Whether their traffic reaches others.').default(false),
    for: lasts,
  },
  faults({ who, hears, speaks, for: forMs }, names) {
    const direction = hears ? 'out' : speaks ? 'in' : 'both';
    return names(who).map((peer) => ({ kind: 'isolate', peer, direction, forMs }));
  },
  draw: ({ fc, anybody, ...drawing }) => ({
    who: anybody,
    hears: fc.boolean(),
    speaks: fc.boolean(),
    for: drawing.lasts,
  }),
});

export const partition = stepKind({
  do: 'partition',
  about: 'A network partition between two sides; other processes reach both.',
  fields: {
    between: whom,
    and: whom,
    oneWay: about(z.boolean(), 'Drop only traffic from the first side to the second.').default(
      false,
    ),
    for: lasts,
  },
  faults: (step, names) => [{ kind: 'cut', links: linksOf(step, names), forMs: step.for }],
  draw: ({ fc, node, names, ...drawing }) => ({
    between: node,
    and: fc.constantFrom('peers', 'leader', ...names),
    oneWay: fc.boolean(),
    for: drawing.lasts,
  }),
});

export const slowNetwork = stepKind({
  do: 'slow-network',
  about: 'Traffic between two sides is delayed.',
  fields: {
    between: whom,
    and: whom,
    by: about(duration, 'The added latency.'),
    oneWay: about(z.boolean(), 'Delay only traffic from the first side to the second.').default(
      false,
    ),
    for: lasts,
  },
  faults: (step, names) => [
    {
      kind: 'slowLinks',
      links: linksOf(step, names),
      extraUs: step.by * 1000,
      bytesPerMs: 0,
      forMs: step.for,
    },
  ],
  draw: ({ fc, node, names, time, ...drawing }) => ({
    between: node,
    and: fc.constantFrom('peers', 'leader', ...names),
    by: time(500),
    for: drawing.lasts,
  }),
});

interface Sides {
  readonly between: string | readonly string[];
  readonly and: string | readonly string[];
  readonly oneWay: boolean;
}

const linksOf = ({ between, and, oneWay }: Sides, names: Names): string[] =>
  names(between).flatMap((one) => names(and).map((other) => `${one}${oneWay ? '>' : '~'}${other}`));

export const slowNode = stepKind({
  do: 'slow-node',
  about: 'Processes run slowly.',
  fields: {
    who: whom,
    by: about(duration, 'How long each callback takes.').prefault('1ms'),
    for: lasts,
  },
  faults: ({ who, by, for: forMs }, names) =>
    names(who).map((peer) => ({ kind: 'slow', peer, callbackUs: by * 1000, forMs })),
});

export const slowDisk = stepKind({
  do: 'slow-disk',
  about: 'Disks stall.',
  fields: { who: whom, for: lasts },
  faults: ({ who, for: forMs }, names) =>
    names(who).map((peer) => ({ kind: 'diskStall', peer, forMs })),
  draw: ({ fc, ...drawing }) => ({ who: fc.constantFrom('leader', 'm1'), for: drawing.lasts }),
});

export const fullDisk = stepKind({
  do: 'full-disk',
  about: 'Disks are full.',
  fields: { who: whom, for: lasts },
  faults: ({ who, for: forMs }, names) =>
    names(who).map((peer) => ({ kind: 'diskFull', peer, forMs })),
});
