/**
 * valkey-glide asks all nodes for the map at once, and takes the majority answer. If no two agree,
 * it retries for two seconds and sends nothing meanwhile. Departed nodes make every answer differ
 * (`departed-nodes.ts`), so they are omitted for it. It does not need them: its requests in flight
 * complete whether or not the map lists their node.
 */
import type { Session } from '../connection/session.ts';

/** It names its library on each connection: `GlideJS`, `GlidePy` and so on. */
export function isGlide({ labels }: Pick<Session, 'labels'>): boolean {
  return labels.libraryName.startsWith('Glide');
}
