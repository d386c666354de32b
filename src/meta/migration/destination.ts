/**
 * The record of a migration's destination: the last write to the store that the metadata leaves.
 */
import { z } from 'zod';
import { formatAddress, METADATA_KEYS, parseAddress } from '../../model/index.ts';
import { asPeerId, type PeerId } from '../../raft/index.ts';
import { invariant, type Address } from '../../base/runtime/index.ts';
import { formatStoreAddress, parseStoreAddress, type StoreAddress } from '../external/index.ts';
import type { StoreView } from '../store/index.ts';

/** The destination name for the peers' own directories. */
export const EMBEDDED = 'embedded';

const movedSchema = z.object({
  /** As `formatStoreAddress` writes it, or `embedded`. */
  to: z.string(),
  /** The metadata is already at the destination, so nothing needs copying. */
  isThere: z.boolean().default(false),
  /** For `embedded`: the members' addresses, by ID. */
  members: z.record(z.string(), z.string()).default({}),
});

export type Destination =
  | {
      readonly kind: 'store';
      /** Without credentials. */
      readonly address: StoreAddress;
      readonly isThere: boolean;
    }
  | { readonly kind: 'directories'; readonly members: ReadonlyMap<PeerId, Address> };

export function encodeDestination(to: Destination): string {
  const moved: z.input<typeof movedSchema> =
    to.kind === 'store'
      ? { to: formatStoreAddress(to.address), ...(to.isThere ? { isThere: true } : {}) }
      : {
          to: EMBEDDED,
          members: Object.fromEntries([...to.members].map(([id, at]) => [id, formatAddress(at)])),
        };
  return JSON.stringify(moved);
}

/** Undefined if the metadata has not been migrated. */
export function movedTo(view: StoreView): Destination | undefined {
  const entry = view.get(METADATA_KEYS.moved);
  if (entry === undefined) return undefined;
  const { to, isThere, members } = movedSchema.parse(JSON.parse(entry.value));
  if (to === EMBEDDED) {
    const all = Object.entries(members).flatMap(([id, at]) => {
      const address = parseAddress(at);
      return address === undefined ? [] : [[asPeerId(id), address] as const];
    });
    return { kind: 'directories', members: new Map(all) };
  }
  const address = parseStoreAddress(to);
  invariant(address !== undefined, 'the metadata has moved to an unknown kind of store');
  return { kind: 'store', address, isThere };
}

export function nameOfDestination(to: Destination): string {
  return to.kind === 'store' ? formatStoreAddress(to.address) : "the peers' own directories";
}
