/** Applies a manifest to a scenario, so that a change can be tested before `cachectl apply`. */
import { few, formatSize, parseSize } from '../../../model/index.ts';
import type { Manifest } from '../../../tools/manifest/index.ts';
import { ScenarioFileError, type Raw, type Source } from '../scenario-source.ts';
import type { Group, ServiceFile } from '../service/schema.ts';
import { overlay, readServiceFile, type ReadServiceFile } from '../service/service-file.ts';
import { tenantOf } from '../service/topology.ts';
import { RECORD_OVERHEAD_BYTES } from './scale.ts';
import {
  quotaScaleOf,
  raisedQuota,
  tenantSettings,
  unsimulatedSettings,
} from './tenant-settings.ts';

const MIB = 1024 ** 2;
/** A full tenant with `noeviction` can exceed its quota by an eighth. */
const USED_TOLERANCE = 1.15;

/** @throws {ScenarioFileError} */
export function manifestPathOf(source: Source): string | undefined {
  const path = source.root()['manifest'];
  if (path === undefined || (typeof path === 'string' && path !== '')) return path;
  return source.fail(['manifest'], 'must be the path of a file or directory');
}

/**
 * Quotas are scaled like those of the captured cluster. The result names no manifest.
 *
 * @throws {ScenarioFileError} if the scenario is invalid, before or after the change
 */
export function applyManifest(
  source: Source,
  manifest: Manifest,
): ReadServiceFile & { readonly warnings: readonly string[] } {
  const { service, raw } = readServiceFile(
    source,
    undefined,
    overlay(source.root(), { manifest: null }),
  );
  const { scale } = service.captured;
  const users = [...Object.values(service.traffic), ...Object.values(service.queues)];
  const simulated = new Set([
    ...Object.keys(service.tenants),
    ...users.map(({ tenant }) => tenant),
  ]);
  const warnings: string[] = [];
  const tenants: Record<string, Raw> = {};
  const measured: Record<string, Raw> = {};
  const absent: string[] = [];
  const asked = [service.cluster.replicas];
  const lowered: number[] = [];
  for (const [name, spec] of manifest.tenants ?? []) {
    const { replicas } = spec.settings;
    if (replicas !== undefined) asked.push(replicas);
    if (!simulated.has(name)) {
      absent.push(name);
      continue;
    }
    const { calls, keysPerCommand, replicas: before } = capturedTenant(service, name);
    const quota = spec.settings['max-memory'];
    const usedBytes = usedBytesOf(service, name);
    if (usedBytes > USED_TOLERANCE * (parseSize(quota ?? '') ?? Infinity)) {
      const used = formatSize(Math.round(usedBytes / MIB) * MIB);
      const problem = `sets the max-memory of ${name} to ${quota}, but it uses about ${used}`;
      const { file, line } = manifest.placeOf(['tenants', name, 'max-memory']);
      const message = `${problem}; cachectl apply refuses a limit below the usage`;
      throw new ScenarioFileError(`${file}:${line}`, undefined, '', message);
    }
    const own = { ...scale, calls, keysPerCommand, dataBytes: dataOf(service, name) };
    if (Object.hasOwn(service.captured.tenants, name)) {
      measured[name] = { memory: quotaScaleOf(spec, own) };
    }
    tenants[name] = tenantSettings(spec, own);
    const raised = raisedQuota(name, spec, own);
    if (raised !== undefined) warnings.push(raised);
    const ignored = unsimulatedSettings(spec);
    if (ignored.length > 0) warnings.push(`not simulated for ${name}: ${ignored.join(', ')}`);
    if (replicas === undefined || replicas >= before) continue;
    lowered.push(replicas);
    warnings.push(
      `the manifest lowers the replicas of ${name} from ${before} to ${replicas}, so all shards ` +
        'are simulated with no more. A running cluster keeps the replicas that it already has.',
    );
  }
  if (absent.length > 0 && Object.keys(tenants).length === 0) {
    const known = few([...simulated]);
    source.fail(['manifest'], `declares ${few(absent)}, but the scenario has only ${known}`);
  }
  if (absent.length > 0) warnings.push(`not in the scenario, so not simulated: ${few(absent)}`);
  if ((manifest.configs?.size ?? 0) > 0) warnings.push('config documents are not simulated');
  const replicas = lowered.length > 0 ? Math.min(...lowered) : Math.max(...asked);
  try {
    const changed = overlay(raw, {
      cluster: { replicas },
      tenants,
      ...(Object.keys(measured).length > 0 && { captured: { tenants: measured } }),
    });
    return { ...readServiceFile(source, undefined, changed), warnings };
  } catch (error) {
    if (error instanceof ScenarioFileError) error.message += ' (with the manifest applied)';
    throw error;
  }
}

/** What is known of the real tenant. Without a capture, the scenario itself is the real cluster. */
export function capturedTenant({ captured, cluster }: ServiceFile, name: string) {
  const own = Object.hasOwn(captured.tenants, name) ? captured.tenants[name] : {};
  return {
    ...own,
    calls: own.calls ?? captured.scale.calls,
    replicas: own.replicas ?? cluster.replicas,
    memory: own.memory ?? captured.scale.memory,
    keysPerCommand: own.keysPerCommand ?? 1,
    limitsHit: own.limitsHit ?? {},
  };
}

/** At real scale. A scenario that is not scaled may describe a cluster that has no data yet. */
export function usedBytesOf(service: ServiceFile, name: string): number {
  const { keys } = service.captured.scale;
  const held = Math.min(dataOf(service, name), tenantOf(service, name)?.maxMemory ?? Infinity);
  return capturedTenant(service, name).used ?? (keys > 1 ? held * keys : 0);
}

/** The size of all keys of a tenant's traffic groups, at the scale of the scenario. */
export function dataOf({ traffic }: ServiceFile, name: string): number {
  return Object.values(traffic)
    .filter(({ tenant }) => tenant === name)
    .reduce((sum, group) => sum + dataBytesOf(group), 0);
}

export const dataBytesOf = ({ keys, size }: Group): number =>
  keys * ((size.from + size.to) / 2 + RECORD_OVERHEAD_BYTES);
