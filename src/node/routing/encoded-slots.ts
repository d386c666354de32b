/**
 * Caches the encoded `CLUSTER SLOTS` reply. Every client asks on connecting and after each map
 * change. With 10,000 shards, encoding takes 20 ms, and a node may have thousands of clients.
 */
import { OutputBuffer } from '../../base/runtime/index.ts';
import type { Topology } from './topology.ts';

interface Encoded {
  readonly replicas: Topology['replicas'];
  /** By reply format. */
  readonly replies: Map<string, Uint8Array>;
}

/**
 * Keyed by the map and then the nodes, which are new objects after any change. Clients of a
 * single-slot namespace have their own map, so they do not evict the shared entry.
 */
const encoded = new WeakMap<Topology['map'], WeakMap<Topology['nodes'], Encoded>>();

/** @param write called only on a cache miss */
export function writeOnce(
  { map, nodes, replicas }: Topology,
  form: string,
  out: OutputBuffer,
  write: (out: OutputBuffer) => void,
): void {
  let ofMap = encoded.get(map);
  if (ofMap === undefined) encoded.set(map, (ofMap = new WeakMap()));
  let last = ofMap.get(nodes);
  if (last?.replicas !== replicas) {
    last = { replicas, replies: new Map() };
    ofMap.set(nodes, last);
  }
  let reply = last.replies.get(form);
  if (reply === undefined) {
    const written = new OutputBuffer();
    write(written);
    reply = written.view().slice();
    last.replies.set(form, reply);
  }
  out.append(reply, 0, reply.length);
}
