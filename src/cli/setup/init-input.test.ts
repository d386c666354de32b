import fc from 'fast-check';
import { expect, test } from 'vitest';
import { MEMORY_BYTES_MAX } from '../../engine/index.ts';
import { processPlans } from '../processes/process-plans.ts';
import { processMemory } from '../serve/node-settings.ts';
import { readMachineOrder } from './init-input.ts';

const order = async (memory: string, processes?: string) => {
  const unset = { shards: undefined, 'meta-hosts': undefined, 'proxy-hosts': undefined };
  return readMachineOrder({ ...unset, zones: undefined, hosts: 'a', memory, processes }, []);
};

test('a node gets the fewest processes that can hold its memory', async () => {
  const property = fc.asyncProperty(fc.integer({ min: 1, max: 1500 }), async (gigabytes) => {
    const { processes = 1 } = await order(`${gigabytes}gb`);
    const memory = gigabytes * 1024 ** 3;
    const shares = processPlans({ memory }, processes).map((plan) => `${plan.memory}`);
    expect(shares.map(processMemory.parse)).not.toContain(undefined);
    expect((processes - 1) * MEMORY_BYTES_MAX).toBeLessThan(memory);
  });
  await fc.assert(property);
});

test('too few processes are refused with the number that is needed', async () => {
  await expect(order('60gb', '3')).rejects.toMatchObject({ hint: 'Use --processes 4 or more.' });
  await expect(order('60gb', '8')).resolves.toMatchObject({ processes: 8 });
});

test('more memory than the most processes can hold is refused with the limit', async () => {
  await expect(order('1550gb')).resolves.toMatchObject({ processes: 100 });
  await expect(order('1551gb')).rejects.toMatchObject({ hint: 'Use at most 1550gb.' });
});
