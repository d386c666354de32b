/** Disk faults. Corruption is detected only when the data is read, at the next start. */
import { z } from 'zod';
import type { SectorAddress } from '../kernel/disk.ts';
import type { SimProcess } from '../kernel/process.ts';
import { count, millionths, milliseconds, selector } from './fields.ts';
import { faultKind, type Drawing } from './kind.ts';
import { crash, drawDeath } from './processes.ts';

export const diskError = faultKind({
  kind: 'diskError',
  about: 'The next disk operations fail.',
  fields: {
    peer: selector,
    call: z.enum(['append', 'sync', 'read', 'rename', 'syncDirectory', 'openAppend', 'any']),
    /** The number of consecutive calls that fail. */
    times: count.min(1).max(1000),
  },
  draw: [
    ({ draws, peer }) => {
      const call = draws.pick(['append', 'sync', 'sync', 'read', 'rename', 'any'] as const);
      return [{ peer, call, times: draws.between(1, 3) }];
    },
  ],
  usual: {
    call: z.enum(['append', 'sync', 'read', 'rename', 'any']),
    times: count.min(1).max(3),
  },
  inject({ call, times }, process, { diskOf }) {
    diskOf(process).failing.push({ call, times });
    return `the disk of ${process.name} fails: the next ${times} of ${call}`;
  },
  heal(process, { diskOf }) {
    diskOf(process).failing = [];
  },
});

export const diskFull = faultKind({
  kind: 'diskFull',
  about: 'A disk is full.',
  fields: { peer: selector, forMs: milliseconds },
  draw: [({ peer, forMs }) => [{ peer, forMs }]],
  inject({ forMs }, { disk, name }, { healAfter }) {
    disk.capacityBytes = disk.bytesUsed;
    healAfter(forMs);
    return `the disk of ${name} is full for ${forMs} ms`;
  },
  heal({ disk }) {
    disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  },
});

export const diskStall = faultKind({
  kind: 'diskStall',
  about: 'A disk stalls.',
  fields: { peer: selector, forMs: milliseconds },
  draw: [({ peer, forMs }) => [{ peer, forMs }]],
  inject({ forMs }, process, { diskOf, network }) {
    diskOf(process).stalledUntilUs = network.simulation.queue.nowUs + forMs * 1000;
    return `the disk of ${process.name} stalls for ${forMs} ms`;
  },
  heal(process, { diskOf }) {
    diskOf(process).stalledUntilUs = 0;
  },
});

export const bitRot = faultKind({
  kind: 'bitRot',
  about: 'One bit on a disk is flipped.',
  fields: { peer: selector, atMillionths: millionths, bit: count.max(7) },
  draw: [
    (drawing) => {
      const { draws } = drawing;
      const atMillionths = draws.between(0, 999_999);
      const bit = draws.below(8);
      const { peer, death } = drawReader(drawing);
      return [{ atMillionths, bit, peer }, death];
    },
  ],
  inject({ atMillionths, bit }, { disk, name }) {
    let offset = Math.floor((disk.bytesUsed * atMillionths) / 1_000_000);
    for (const [path, content] of disk.image().files) {
      if (offset < content.length) {
        disk.rot(path, offset, bit);
        return `a bit flips on the disk of ${name}: ${path} byte ${offset} bit ${bit}`;
      }
      offset -= content.length;
    }
    return undefined;
  },
});

export const phantomWrite = faultKind({
  kind: 'phantomWrite',
  about: 'A disk acknowledges a write but never performs it.',
  fields: { peer: selector, atMillionths: millionths },
  draw: [
    (drawing) => {
      const atMillionths = drawing.draws.between(0, 999_999);
      const { peer, death } = drawReader(drawing);
      return [{ atMillionths, peer }, death];
    },
  ],
  inject({ atMillionths }, process) {
    const lost = settledSector(process, atMillionths);
    if (lost === undefined) return undefined;
    process.disk.loseWrite(lost);
    return `the disk of ${process.name} lost a write to ${lost.path} sector ${lost.sector}`;
  },
});

export const misdirectedWrite = faultKind({
  kind: 'misdirectedWrite',
  about: 'A disk writes to the wrong location.',
  fields: { peer: selector, atMillionths: millionths, toMillionths: millionths },
  draw: [
    (drawing) => {
      const { draws } = drawing;
      const atMillionths = draws.between(0, 999_999);
      const toMillionths = draws.between(0, 999_999);
      const { peer, death } = drawReader(drawing);
      return [{ atMillionths, toMillionths, peer }, death];
    },
  ],
  inject({ atMillionths, toMillionths }, process) {
    const meant = settledSector(process, atMillionths);
    const to = settledSector(process, toMillionths);
    if (meant === undefined || to === undefined) return undefined;
    process.disk.misdirectWrite(meant, to);
    const message = `${meant.path} sector ${meant.sector} at ${to.path} sector ${to.sector}`;
    return `the disk of ${process.name} has written ${message}`;
  },
});

/** Picks the peer to corrupt, and crashes it right afterwards so that it reads its disk again. */
function drawReader({ draws, names, atMs }: Drawing) {
  const peer = draws.pick(names);
  return { peer, death: crash.beside({ atMs: atMs + 1, peers: [peer], ...drawDeath(draws) }) };
}

/** Picks a sector whose loss is detectable. */
function settledSector({ disk }: SimProcess, atMillionths: number): SectorAddress | undefined {
  const sectors = disk.settledSectors;
  return sectors[Math.floor((sectors.length * atMillionths) / 1_000_000)];
}
