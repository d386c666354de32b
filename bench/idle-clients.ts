/**
 * Heap that a proxy uses per idle client.
 *
 *     npm run bench -- idle-clients [--idle 10000] [--busy 1000]
 *
 * Proxy and nodes are in this process, and clients in another, which each ask for one key and are silent then.
 * Ends with 1 where an idle client takes more than 4 KiB.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { startProxiedCluster } from '../test/harness/proxied-cluster.ts';

const IDLE_BYTES_MAX = 4096;
const SETTLE_MS = 3000;

const { values: flags } = parseArgs({
  options: {
    idle: { type: 'string', default: '10000' },
    busy: { type: 'string', default: '1000' },
  },
});
const [idle, busy] = [Number(flags.idle), Number(flags.busy)];

/** Opens so many connections, 200 at a time; each asks once, or again and again. */
const CLIENTS = `
const { connect } = require('node:net');
const [port, count, isBusy] = process.argv.slice(1).map(Number);
const GET = '*2\\r\\n$3\\r\\nGET\\r\\n$5\\r\\nkey:1\\r\\n';
let left = count;
const open = () => {
  if (left-- <= 0) return;
  const socket = connect(port, '127.0.0.1', () => socket.write(GET));
  let isFirst = true;
  socket.on('data', () => {
    if (isFirst) { isFirst = false; if (++answered === count) console.log('ready'); open(); }
    if (isBusy) setTimeout(() => socket.write(GET), 20);
  });
};
let answered = 0;
for (let at = 0; at < 200; at++) open();
`;

async function openClients(port: number, count: number, isBusy: boolean): Promise<() => void> {
  const args = ['-e', CLIENTS, String(port), String(count), isBusy ? '1' : '0'];
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(createInterface(child.stdout), 'line');
  return () => child.kill();
}

setFlagsFromString('--expose-gc');
// oxlint-disable-next-line typescript/no-unsafe-type-assertion -- V8 has it by that flag
const collect = runInNewContext('gc') as () => void;

/** The smallest of some looks: busy clients always have something under way. */
async function heapBytes(): Promise<{ readonly heap: number; readonly buffers: number }> {
  await sleep(SETTLE_MS);
  const looks = [];
  for (let look = 0; look < 5; look++) {
    collect();
    const { heapUsed: heap, arrayBuffers: buffers } = process.memoryUsage();
    looks.push({ heap, buffers });
    await sleep(50);
  }
  return looks.toSorted((one, other) => one.heap - other.heap)[0];
}

let isTooMuch: boolean;
{
  await using proxied = await startProxiedCluster();
  const stopBusy = await openClients(proxied.port, busy, true);
  const before = await heapBytes();
  const stopIdle = await openClients(proxied.port, idle, false);
  const after = await heapBytes();
  const heap = (after.heap - before.heap) / idle;
  const buffers = (after.buffers - before.buffers) / idle;
  console.log(
    `${idle} idle clients beside ${busy} busy ones: ${Math.round(heap)} bytes of heap each, ` +
      `and ${Math.round(buffers)} outside it`,
  );
  isTooMuch = heap > IDLE_BYTES_MAX;
  stopIdle();
  stopBusy();
}
process.exit(isTooMuch ? 1 : 0);
