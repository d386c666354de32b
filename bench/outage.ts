/**
 * Failed calls and lost keys while the control plane is down, and when it returns.
 *
 *     npm run bench -- outage [--seconds 120] [--replicas 1] [--only 'etcd full']
 *
 * Three nodes and a proxy, under load from ioredis and the SDK. Fails if any call fails.
 */
import { parseArgs } from 'node:util';
import { storeIsMissing } from '../test/harness/metadata-stores.ts';
import { OUTAGES, survive } from '../test/harness/outages.ts';

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '120' },
    replicas: { type: 'string', default: '1' },
    only: { type: 'string' },
  },
});

console.log('| Outage | Calls | Failed | Keys lost | Failovers | Longest call |');
console.log('| --- | ---: | ---: | ---: | ---: | ---: |');
for (const outage of OUTAGES.filter((name) => name === (values.only ?? name))) {
  if (outage.startsWith('etcd') && storeIsMissing('etcd')) continue;
  const result = await survive(outage, {
    replicas: Number(values.replicas),
    forMs: Number(values.seconds) * 1000,
  });
  const { calls, errors, faults, failovers, longestMs, wasChangeRefused } = result;
  const failed = Object.values(errors).reduce((sum, count) => sum + count, 0);
  console.log(
    `| ${[outage, calls, failed, faults.length, failovers].join(' | ')} | ${longestMs} ms |`,
  );
  if (failed + faults.length === 0 && wasChangeRefused) continue;
  console.error(result);
  process.exitCode = 1;
}
