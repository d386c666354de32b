/**
 * Deltas of the shard map and its nodes. Every change is pushed to every node but affects few
 * shards, so a delta is much smaller than the map.
 */
import { createHash } from 'node:crypto';
import type { MapNode, Push } from './wire.ts';

/** Applies a delta. Returns undefined if it is based on another map. */
export function withChanges(
  before: Push<'map'>,
  { since, epoch, shards, nodes, removedNodes, ...besideMap }: Push<'map-changes'>,
): Push<'map'> | undefined {
  if (since !== before.map.epoch) return undefined;
  const changedShards = new Map(shards.map((shard) => [shard.id, shard]));
  const byId = new Map(before.nodes.map((node) => [node.id, node]));
  for (const id of removedNodes) byId.delete(id);
  for (const node of nodes) byId.set(node.id, node);
  return {
    map: { epoch, shards: before.map.shards.map((shard) => changedShards.get(shard.id) ?? shard) },
    nodes: [...byId.values()],
    ...besideMap,
  };
}

/** Cached by identity: an unchanged record stays the same object. */
const texts = new WeakMap<MapNode, string>();

/**
 * A digest of the parts of a map push that have no epoch: nodes, witnesses and the replica count.
 * It does not depend on the order of the nodes.
 */
export function nodesDigest({
  nodes,
  replicas = 0,
  witnesses,
}: Pick<Push<'map'>, 'replicas' | 'witnesses'> & { readonly nodes: readonly MapNode[] }): string {
  const lines = nodes.map((node) => {
    let text = texts.get(node);
    if (text === undefined) {
      const fields = Object.entries(node).filter(([, value]) => value !== undefined);
      text = JSON.stringify(fields.sort(([one], [other]) => (one < other ? -1 : 1)));
      texts.set(node, text);
    }
    return text;
  });
  return createHash('sha1')
    .update(
      [replicas, ...lines.sort(), ...(witnesses === undefined ? [] : [witnesses.version])].join(
        '\n',
      ),
    )
    .digest('hex');
}
