/** Faults of the network between processes. */
import { z } from 'zod';
import { diskStall } from './disks.ts';
import { count, link, microseconds, milliseconds, selector } from './fields.ts';
import { drawGroups, faultKind, FAULTS_A_SHAPE_MAX, linksBetween, type Drawing } from './kind.ts';
import { crash } from './processes.ts';

const links = z.array(link).min(1);

export const cut = faultKind({
  kind: 'cut',
  about: 'Links are partitioned; data in flight is delayed.',
  fields: { links, forMs: milliseconds },
  draw: [
    ({ draws, names, forMs }) => [{ links: linksBetween(...drawGroups(draws, names), '~'), forMs }],
    ({ draws, names, forMs }) => [{ links: linksBetween(...drawGroups(draws, names), '>'), forMs }],
    // A bridge: one peer reaches all others, which are partitioned into two groups.
    ({ draws, names, forMs }) => {
      const bridge = draws.pick(names);
      const others = names.filter((name) => name !== bridge);
      if (others.length < 2) return [];
      return [{ links: linksBetween(...drawGroups(draws, others), '~'), forMs }];
    },
    // A flapping partition.
    ({ draws, names, atMs, forMs }) => {
      const cutLinks = linksBetween(...drawGroups(draws, names), draws.pick(['~', '>'] as const));
      const periodMs = draws.between(50, 1500);
      const times = Math.min(FAULTS_A_SHAPE_MAX, 1 + Math.floor((forMs * 2) / periodMs));
      return Array.from({ length: times }, (_, i) => ({
        atMs: atMs + i * periodMs,
        links: cutLinks,
        forMs: Math.ceil(periodMs / 2),
      }));
    },
    // Peers are isolated at different times, and return in a different order.
    ({ draws, names, atMs, forMs }) =>
      draws.some(names, [2, 3]).map((peer) =>
        isolate.beside({
          atMs: atMs + draws.between(0, forMs),
          peer,
          direction: 'both',
          forMs: draws.between(10, forMs + 10),
        }),
      ),
  ],
  inject(fault, cutLinks, means) {
    means.cut(cutLinks, fault.forMs);
    return `cut ${fault.links.join(' ')} for ${fault.forMs} ms`;
  },
});

export const isolate = faultKind({
  kind: 'isolate',
  about: 'A process is isolated: `in` blocks incoming traffic, `out` outgoing traffic, or `both`.',
  fields: { peer: selector, direction: z.enum(['both', 'in', 'out']), forMs: milliseconds },
  draw: [
    drawIsolation,
    drawIsolation,
    // An isolation with a disk stall.
    ({ draws, peer, forMs }) => [
      { peer, direction: 'both' as const, forMs },
      diskStall.beside({ peer, forMs: draws.between(1, forMs) }),
    ],
    // A leader returns with entries that only it has, just as its successor crashes.
    ({ draws, atMs, lengthMsMax }) => {
      const forMs = draws.between(Math.ceil(lengthMsMax / 6), lengthMsMax);
      const crashMs = Math.max(0, atMs + forMs - draws.between(0, 50));
      return [
        { peer: '@leader', direction: 'both' as const, forMs },
        crash.beside({
          atMs: crashMs,
          peers: ['@leader'],
          how: 'kill',
          unsynced: 'keep',
          effects: 0,
          restartMs: draws.between(300, 3000),
        }),
      ];
    },
  ],
  inject({ direction, forMs }, process, means) {
    means.isolate(process, direction, forMs);
    return `${process.name} is isolated (${direction}) for ${forMs} ms`;
  },
});

function drawIsolation({ draws, peer, forMs }: Drawing) {
  return [{ peer, direction: draws.pick(['both', 'both', 'in', 'out'] as const), forMs }];
}

export const slowLinks = faultKind({
  kind: 'slowLinks',
  about: 'Links are delayed, and limited in bytes per millisecond (0: unlimited).',
  fields: { links, extraUs: microseconds, bytesPerMs: count, forMs: milliseconds },
  draw: [
    ({ draws, names, forMs }) => [
      {
        links: linksBetween(...drawGroups(draws, names), '~'),
        extraUs: draws.between(1000, 400_000),
        bytesPerMs: draws.chance([1, 2]) ? draws.between(1, 50) : 0,
        forMs,
      },
    ],
  ],
  usual: { extraUs: count.max(400_000), bytesPerMs: count.max(50) },
  inject(fault, slowed, { healAfter }) {
    for (const each of slowed) {
      each.extraUs = fault.extraUs;
      each.bytesPerMs = fault.bytesPerMs;
    }
    healAfter(fault.forMs);
    return `slow ${fault.links.join(' ')} for ${fault.forMs} ms`;
  },
  heal(slowed) {
    slowed.extraUs = 0;
    slowed.bytesPerMs = 0;
  },
});

export const reset = faultKind({
  kind: 'reset',
  about: 'Connections are reset on both sides.',
  fields: { links },
  draw: [({ draws, names }) => [{ links: linksBetween(...drawGroups(draws, names), '~') }]],
  inject(fault, broken, { network }) {
    for (const { from, to } of broken) network.resetConnections(from, to);
    return `reset ${fault.links.join(' ')}`;
  },
});

export const halfOpen = faultKind({
  kind: 'halfOpen',
  about: 'Connections silently drop all data from now on.',
  fields: { links },
  draw: [({ draws, names }) => [{ links: linksBetween(...drawGroups(draws, names), '~') }]],
  inject(fault, lost, { network }) {
    for (const { from, to } of lost) network.loseConnections(from, to);
    return `silently drop the connections of ${fault.links.join(' ')}`;
  },
});
