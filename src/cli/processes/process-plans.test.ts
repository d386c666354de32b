import { expect, it } from 'vitest';
import { processPlans, refuseBadPorts } from './process-plans.ts';

const MIB = 1024 ** 2;
const listen = { host: '10.0.0.4', port: 7400 };
const meta = [{ host: '10.0.0.1', port: 7500 }];

it('divides the memory, and gives each process a name and ports of its own', () => {
  const plans = processPlans(
    {
      ...{ name: 'n1', listen, meta, memory: 400 * MIB, 'max-input': 9, zone: 'a' },
      ...{ http: { host: '0.0.0.0', port: 7480 }, 'replica-port': 7440, processes: 4 },
    },
    4,
  );
  expect(plans.map(({ name }) => name)).toEqual(['n1-p1', 'n1-p2', 'n1-p3', 'n1-p4']);
  expect(plans.map((plan) => plan.listen?.port)).toEqual([7400, 7401, 7402, 7403]);
  expect(plans[3]).toEqual({
    ...{ name: 'n1-p4', listen: { ...listen, port: 7403 }, meta, memory: 100 * MIB },
    ...{ 'max-input': 2, zone: 'a', http: { host: '0.0.0.0', port: 7483 } },
    // Otherwise each child would spawn its own children if the environment sets this.
    ...{ 'replica-port': 7443, processes: 1 },
  });
});

it('reports overlapping ports', () => {
  const tls = { 'tls-listen': { host: '10.0.0.4', port: 7401 } };
  expect(() => processPlans({ name: 'n1', listen, meta, ...tls }, 4)).toThrow(
    '4 processes use consecutive ports starting at --listen (7400), which overlaps --tls-listen (7401)',
  );
  expect(processPlans({ name: 'n1', listen, meta, ...tls }, 1)).toHaveLength(1);
});

it('rejects port 0 and ports beyond the valid range', () => {
  const refuse = (port: number) => () => refuseBadPorts({ listen: { ...listen, port }, meta }, 4);
  expect(refuse(0)).toThrow('4 processes need consecutive ports');
  expect(refuse(60_000)).toThrow(
    '4 processes need ports up to 70004, but the highest port is 65535',
  );
  expect(refuse(7400)).not.toThrow();
});
