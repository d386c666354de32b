import { expect, test } from 'vitest';
import { readCpuTime } from './process-cpu.ts';

test.runIf(process.platform === 'linux')('the CPU time of a process is what it says itself', () => {
  const before = process.cpuUsage();
  const found = readCpuTime(process.pid);
  const after = process.cpuUsage();
  if (found === undefined) throw new Error('this process is not there');
  // The system counts in steps of 10 ms.
  for (const [ms, kind] of [[found.userMs, 'user'] as const, [found.systemMs, 'system'] as const]) {
    expect(ms).toBeGreaterThan(before[kind] / 1000 - 20);
    expect(ms).toBeLessThan(after[kind] / 1000 + 20);
  }
  expect(found.userMs).toBeGreaterThan(0);
});

test('a process that is not there has none', () => {
  expect(readCpuTime(2 ** 30)).toBeUndefined();
});
