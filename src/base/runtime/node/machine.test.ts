import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { totalmem, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { memoryAllowed } from './machine.ts';

const MIB = 1024 * 1024;
let root: string;

beforeEach(() => void (root = mkdtempSync(join(tmpdir(), 'cachectl-machine-'))));
afterEach(() => rmSync(root, { recursive: true }));

function write(files: Readonly<Record<string, string | number>>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `${text}\n`);
  }
}

test('the lowest limit among the ancestor cgroups applies', () => {
  write({
    'proc/self/cgroup': '0::/pods.slice/pod1/main',
    'sys/fs/cgroup/pods.slice/memory.max': 300 * MIB,
    'sys/fs/cgroup/pods.slice/pod1/memory.max': 200 * MIB,
    'sys/fs/cgroup/pods.slice/pod1/main/memory.max': 'max',
  });
  expect(memoryAllowed(root)).toBe(200 * MIB);
});

test('reads cgroup v1, even if a container sees only the root of its path', () => {
  write({
    'proc/self/cgroup': '5:cpu,cpuacct:/docker/ab\n4:memory:/docker/ab\n0::/',
    'sys/fs/cgroup/memory/memory.limit_in_bytes': 200 * MIB,
  });
  expect(memoryAllowed(root)).toBe(200 * MIB);
});

test('falls back to the total memory if there is no limit', () => {
  write({
    'proc/self/cgroup': '4:memory:/x',
    'sys/fs/cgroup/memory/x/memory.limit_in_bytes': '9223372036854771712',
  });
  expect(memoryAllowed(root)).toBe(totalmem());
  expect(memoryAllowed(join(root, 'nowhere'))).toBe(totalmem());
});
