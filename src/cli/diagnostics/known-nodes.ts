/**
 * The nodes that `status` and `doctor` saw last, by cluster, to be asked when no meta peer answers. It is
 * only a cache: a file that cannot be read or written is ignored.
 */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import type { ClusterStatus } from '../../meta/admin/index.ts';
import type { Directory } from '../../meta/directory.ts';
import type { ClusterTarget } from '../admin/cluster-target.ts';
import { address } from '../input/kinds.ts';

const CLUSTERS_MAX = 20;

function cachePath(): string {
  const { XDG_CACHE_HOME: base = '' } = process.env;
  return join(base === '' ? join(homedir(), '.cache') : base, 'cachectl', 'nodes.json');
}

function keyOf({ context, addresses }: ClusterTarget): string {
  return (
    context ??
    addresses
      .map((one) => address.format(one))
      .toSorted()
      .join(',')
  );
}

/** The most recently changed last. */
function readAll(): Map<string, unknown> {
  try {
    const entries: unknown = JSON.parse(readFileSync(cachePath(), 'utf8'));
    return new Map<string, unknown>(Array.isArray(entries) ? entries : []);
  } catch {
    return new Map();
  }
}

export function rememberNodes(target: ClusterTarget, status: ClusterStatus): void {
  const nodes = status.nodes.map(({ name, host, port, tlsPort }) => ({
    name,
    host,
    port,
    tlsPort,
  }));
  const directory: Directory = { clusterId: status.clusterId, nodes };
  const all = readAll();
  const key = keyOf(target);
  if (JSON.stringify(all.get(key)) === JSON.stringify(directory)) return;
  all.delete(key);
  all.set(key, directory);
  try {
    const path = cachePath();
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(`${path}.${process.pid}`, JSON.stringify([...all].slice(-CLUSTERS_MAX)));
    renameSync(`${path}.${process.pid}`, path);
  } catch {
    // The cache is optional, and the command itself succeeded.
  }
}

/** Unchecked; undefined if the cluster was never seen. */
export function rememberedNodes(target: ClusterTarget): unknown {
  return readAll().get(keyOf(target));
}
