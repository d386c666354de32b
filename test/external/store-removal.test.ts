/** `init --remove` for a machine whose meta peer leads, on a real etcd. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseDocument } from 'yaml';
import { cachectl } from '../harness/cachectl.ts';
import { testDirectory } from '../harness/directories.ts';
import { ownHost, startFrom } from '../harness/machines.ts';
import { MetadataStoreServers, storeIsMissing } from '../harness/metadata-stores.ts';

const [LEAVING, STAYING] = [21, 22].map(ownHost);

test.skipIf(storeIsMissing('etcd'))(
  'a removed peer hands the leadership over, exits, and cannot start again',
  { timeout: 180_000 },
  async () => {
    await using stack = new AsyncDisposableStack();
    const servers = stack.use(await MetadataStoreServers.start('etcd'));
    const home = testDirectory();
    const own = { XDG_CONFIG_HOME: home, XDG_STATE_HOME: home, CACHECTL_TIMEOUT: '20s' };
    const init = (...args: string[]) =>
      cachectl(['init', 'prod', '--dir', join(home, 'prod'), '--yes', ...args], own);
    await init('--hosts', STAYING, '--meta-hosts', `${LEAVING},${STAYING}`, '--memory', '32mb');
    for (const host of [LEAVING, STAYING]) {
      const folder = join(home, 'prod/machines', host);
      const settings = parseDocument(readFileSync(join(folder, 'meta.yaml'), 'utf8'));
      settings.delete('peers');
      settings.set('store', servers.url);
      writeFileSync(join(folder, 'meta.yaml'), String(settings));
      cpSync(folder, join(home, host), { recursive: true });
    }
    const start = (host: string) => stack.use(startFrom(join(home, host), 'meta', host));
    const peers = async (): Promise<string> => (await cachectl(['meta', 'peers'], own)).output;
    const leaving = start(LEAVING);
    await leaving.line(/ serves /);
    await expect.poll(peers, { timeout: 20_000 }).toMatch(/m1 .*leader/);
    start(STAYING);
    await expect.poll(peers, { timeout: 20_000 }).toMatch(/m2 .*follower/);

    const { exit, output } = await init('--remove', LEAVING);
    expect([exit, output]).toEqual([0, expect.stringContaining('Its certificate is revoked')]);
    expect(await peers()).toMatch(/m2 .*leader/);
    const revoked = { exit: 1, output: expect.stringContaining('has been revoked') };
    expect(await leaving.ended()).toMatchObject(revoked);
    expect(await start(LEAVING).ended()).toMatchObject(revoked);

    await init('--add', '--proxy-hosts', LEAVING);
    const again = await init('--lock-out');
    expect([again.exit, again.output]).toEqual([0, expect.stringContaining('is revoked')]);
  },
);
