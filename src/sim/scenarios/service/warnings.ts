/** Warns where a run passes only because its scenario cannot show the failure. */
import { formatDuration } from '../../../model/quantities.ts';
import { shardOfKey } from '../../worlds/cluster/parts.ts';
import type { Recorder } from './recorder.ts';
import type { ServiceFile } from './schema.ts';
import { homeSlotOf } from './topology.ts';
import { keyOf } from './traffic.ts';

/** Shorter waits for the origin are plausible even without a time limit. */
const LONG_WAIT_MS = 2000;

/** Groups with enough keys for all shards, but none in some of them. */
export function* coverageWarnings(service: ServiceFile): Generator<string> {
  const { shards } = service.cluster;
  for (const [name, group] of Object.entries(service.traffic)) {
    if (group.keys < shards || homeSlotOf(service, group) !== undefined) continue;
    const covered = new Set<number>();
    for (let i = 0; i < group.keys && covered.size < shards; i += 1) {
      covered.add(shardOfKey(keyOf(name, i, group), shards));
    }
    if (covered.size === shards) continue;
    yield `the ${group.keys} keys of ${name} are in ${covered.size} of ${shards} shards, so the group does not notice when the others fail; give it more keys`;
  }
}

/** Groups without a `loadTimeout` whose calls have waited long for the origin. */
export function* loadWarnings(service: ServiceFile, { loads }: Recorder): Generator<string> {
  for (const [name, group] of Object.entries(service.traffic)) {
    const hasDefaultTimeout = group.client === 'sdk' && (group.reading ?? 'leases') === 'leases';
    if (hasDefaultTimeout || group.loadTimeout !== undefined) continue;
    const longestMs = loads
      .filter((load) => load.group === name)
      .map(({ atUs, tookUs }) => Math.min(tookUs / 1000, service.lasts - atUs / 1000))
      .reduce((longest, ms) => Math.max(longest, ms), 0);
    if (longestMs < Math.max(LONG_WAIT_MS, group.timeout)) continue;
    const waited = formatDuration(Math.floor(longestMs / 1000) * 1000);
    yield `calls of ${name} waited ${waited} for the origin and do not count as failed, because timeout applies only to the cache; set loadTimeout`;
  }
}
