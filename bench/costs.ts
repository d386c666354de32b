/**
 * The longest stall and the growth of resident memory that each command causes on large values.
 *
 * The requests come from the command table; see `test/conformance/costs.ts`. A stall is the node's
 * CPU time while another client's `PING` waits. Only cases above a threshold are printed. Linux only.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { Redis } from 'ioredis';
import {
  COST_WAYS,
  costCases,
  loadRequests,
  resetRequests,
  type Words,
} from '../test/conformance/costs.ts';
import { describeMachine, startNode } from './support/redis-servers.ts';
import { StallProbe } from './support/stall-probe.ts';

const { values: flags } = parseArgs({
  options: {
    size: { type: 'string', default: '1000000' },
    match: { type: 'string', default: '' },
    'over-ms': { type: 'string', default: '25' },
  },
});
const size = Number(flags.size);
const overMs = Number(flags['over-ms']);
if (!(size >= 1000 && overMs >= 0)) {
  console.error('usage: npm run bench -- costs [--size 1000000] [--match REGEX] [--over-ms 25]');
  process.exit(2);
}

const OVER_MB = 32;
const IN_FLIGHT = 500;
/** Written to `clear_refs`, it resets the peak RSS. */
const RESET_PEAK = '5';

const node = await startNode('cachectl');
const client = new Redis(node.port);
const isWanted = (title: string): boolean => new RegExp(flags.match).test(title);

function statusMb(field: string): number {
  const status = readFileSync(`/proc/${node.pid}/status`, 'latin1');
  return Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1]) / 1024;
}

/** Queues the requests, and returns a promise of the last error, if any. */
async function send(requests: Iterable<Words>): Promise<string> {
  let error = '';
  let replies: Array<Promise<unknown>> = [];
  for (const [name, ...args] of requests) {
    const words = args.map((word) => (typeof word === 'string' ? word : Buffer.from(word)));
    replies.push(
      client.callBuffer(String(name), words).catch((it: unknown) => (error = String(it))),
    );
    if (replies.length < IN_FLIGHT) continue;
    await Promise.all(replies);
    replies = [];
  }
  await Promise.all(replies);
  return error;
}

console.log(`${describeMachine()}\n${size} elements; stall in ms, growth of RSS in MB`);
let [count, over] = [0, 0];
try {
  for (const [type, cases] of costCases(size)) {
    const runs = cases
      .flatMap((each) =>
        Object.entries(COST_WAYS).map(([way, requestsOf]) => ({
          each,
          requestsOf,
          title: `${each.title}, ${way}`,
        })),
      )
      .filter(({ title }) => isWanted(title));
    if (runs.length > 0) await send(loadRequests(type, size));
    let keysReset = 0;
    for (const { each, requestsOf, title } of runs) {
      const requests = requestsOf(each.words(), each.keys);
      if (requests.length === 0) continue;
      if (each.keys.length > keysReset) await send(resetRequests(each));
      keysReset = each.isWrite ? 0 : Math.max(keysReset, each.keys.length);
      writeFileSync(`/proc/${node.pid}/clear_refs`, RESET_PEAK);
      const beforeMb = statusMb('VmRSS');
      const probe = await StallProbe.begin(node);
      const error = await send(requests);
      const stallMs = await probe.end();
      const grownMb = statusMb('VmHWM') - beforeMb;
      count++;
      if (stallMs > overMs) over++;
      if (stallMs <= overMs && grownMb <= OVER_MB) continue;
      console.log(
        `${stallMs.toFixed(0).padStart(6)} ${grownMb.toFixed(0).padStart(5)}  ${title} ${error}`,
      );
    }
  }
  console.log(`${over} of ${count} cases stall for more than ${overMs} ms`);
} finally {
  client.disconnect();
  await node.stop();
}
