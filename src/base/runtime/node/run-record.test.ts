import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { beginRun, runRecordPath } from './run-record.ts';

const root = mkdtempSync(join(tmpdir(), 'cachectl-run-'));
afterAll(() => rmSync(root, { recursive: true }));

test('distinguishes a clean exit, a kill and an OOM kill', async () => {
  const path = join(root, 'state', 'node.run');
  const vmstat = join(root, 'vmstat');
  const kills = (count: number) => writeFileSync(vmstat, `pgfault 7\noom_kill ${count}\n`);
  kills(3);
  const first = await beginRun(path, vmstat);
  expect(first.death).toBeUndefined();
  await first.end();
  expect((await beginRun(path, vmstat)).death).toBeUndefined();
  // Neither of these runs ends cleanly.
  expect((await beginRun(path, vmstat)).death).toBe('killed');
  kills(4);
  const last = await beginRun(path, vmstat);
  expect(last.death).toBe('out-of-memory');
  await last.end();
});

test('tolerates an unwritable path', async () => {
  const file = join(root, 'file');
  writeFileSync(file, '');
  const record = await beginRun(join(file, 'node.run'));
  expect(record.death).toBeUndefined();
  await record.end();
});

test('is stored in the systemd or XDG state directory', () => {
  expect(runRecordPath('n', { STATE_DIRECTORY: '/var/lib/cachectl:/x' })).toBe(
    '/var/lib/cachectl/n.run',
  );
  expect(runRecordPath('n', { XDG_STATE_HOME: '/s' })).toBe('/s/cachectl/n.run');
});
