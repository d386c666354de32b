import { expect, test } from 'vitest';
import { readCpuTime } from './process-cpu.ts';

test.runIf(process.platform === 'linux')('the CPU time of a process matches cpuUsage()', () => {
  const before = process.cpuUsage();
  const found = readCpuTime(process.pid);
  const after = process.cpuUsage();
  if (found === undefined) throw new Error('this process is not there');
  // The kernel counts in ticks of 10 ms.
  for (const [ms, kind] of [[found.userMs, 'user'] as const, [found.systemMs, 'system'] as const]) {
    expect(ms).toBeGreaterThan(before[kind] / 1000 - 20);
    expect(ms).toBeLessThan(after[kind] / 1000 + 20);
  }
  expect(found.userMs).toBeGreaterThan(0);
});

test('a nonexistent process has no CPU time', () => {
  expect(readCpuTime(2 ** 30)).toBeUndefined();
});
