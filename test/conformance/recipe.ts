/** Creates the production shape's files as in docs/production.md: with `init` and a manifest. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startCachectl } from '../harness/cachectl.ts';

const HOST = '127.0.0.1';

/** Runs `init` for one machine with all roles. The directory is removed when this process exits. */
export async function initCluster() {
  const home = mkdtempSync(join(tmpdir(), 'cachectl-production-'));
  process.once('exit', () => rmSync(home, { recursive: true, force: true }));
  const directory = join(home, 'prod');
  const machine = ['--hosts', HOST, '--proxy-hosts', HOST, '--memory', '256mb'];
  await using init = startCachectl(['init', '--dir', directory, ...machine], {
    XDG_CONFIG_HOME: home,
  });
  const { exit, stderr } = await init.ended();
  if (exit !== 0) throw new Error(`cachectl init: ${stderr}`);
  const machineFolder = join(directory, 'machines', HOST);
  const [cert, key, ca] = [`${HOST}.crt`, `${HOST}.key`, 'ca.crt'].map((name) =>
    join(machineFolder, name),
  );
  const secret = (name: string) => readFileSync(join(directory, 'secrets', name), 'utf8').trim();
  return {
    /** For `ClusterProcesses`. */
    shape: { machineFolder, tls: { cert, key, ca }, adminToken: secret('admin-token') },
    secret,
    /** @returns the path of the manifest */
    writeManifest(tenants: object): string {
      const path = join(directory, 'cluster.yaml');
      writeFileSync(path, JSON.stringify({ version: 1, tenants }));
      return path;
    },
  };
}
