/** The file in which the proxies of a machine keep the addresses of their cluster's nodes. */
import { hash } from 'node:crypto';
import { mkdir, readFile, rename, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { formatAddress } from '../../model/index.ts';
import { knownNodesSchema, type KnownNodes, type KnownNodesStore } from '../../node/index.ts';
import type { Address, Log } from '../../base/runtime/index.ts';
import { statePath } from '../../base/runtime/node/run-record.ts';

export async function openKnownNodes(meta: readonly Address[], log: Log): Promise<KnownNodesStore> {
  const key = hash('sha256', meta.map(formatAddress).toSorted().join()).slice(0, 16);
  const path = statePath(`nodes-${key}.json`);
  const atStart = await readFile(path, 'utf8')
    .then((text) => knownNodesSchema.parse(JSON.parse(text)))
    .catch(() => undefined);
  const write = async (known: KnownNodes): Promise<void> => {
    const partial = `${path}.${process.pid}`;
    try {
      await mkdir(dirname(path), { recursive: true, mode: 0o700 });
      await writeFile(partial, JSON.stringify(known), { mode: 0o600, flush: true });
      await rename(partial, path);
    } catch (error) {
      const message = `cannot write ${path}, so this proxy cannot restart without a meta leader`;
      log.write('warn', message, { reason: String(error) });
    }
  };
  let written = Promise.resolve();
  return { atStart, save: (known) => void (written = written.then(async () => write(known))) };
}
