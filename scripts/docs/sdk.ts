import { type CacheOptions, DEFAULTS } from '../../src/sdk/index.ts';

/** Every option, since the compiler asks for all of them. */
const MEANINGS: Readonly<Record<keyof CacheOptions, string>> = {
  seeds: '`host:port` of some nodes. One that answers is enough: it tells of the others.',
  tls: '`{ ca }`, with the text of `ca.crt`, speaks TLS. `true`, or seeds such as `rediss://cache:7401`, accepts what Node does.',
  tenant: 'Who the keys belong to. Needs `secret`.',
  secret: "The tenant's secret. Without `tenant`, that of the default tenant.",
  timeout: 'Time limit for a call, with connecting and all its tries.',
  connectTimeout:
    'Time limit for connecting to a node, and for `connect`, which asks the seeds until then.',
  optional:
    '`true` lets a service start without the cache: `connect` resolves if no seed is reached, and reads are misses until one is.',
  onReadError:
    "`'miss'`: a read that fails answers as for a missing key. `'throw'`: it rejects with the error.",
  callsPerNodeMax: 'The most calls under way to one node. One more is refused at once.',
  hedge:
    '`true`: a read that takes longer than 95 % of all reads is also asked of a replica, which may be a moment behind. This adds at most 5 % of reads.',
  zone: 'The zone of this process, as nodes name theirs (`--zone`). Replicas in it are asked first.',
  hotLag:
    'How old a value of a hot key may be, such as `"500ms"`: see [below](#hot-keys). Without it, only primaries answer.',
  near: "`{ maxBytes: '64mb', ttl: '1m' }` keeps values in the memory of this process: see [below](#the-near-cache).",
};

export function sdkPage(): string {
  const defaults = new Map<string, unknown>(Object.entries(DEFAULTS));
  const rows = Object.entries(MEANINGS).map(([name, meaning]) => {
    const value = defaults.get(name);
    return `| \`${name}\` | ${value === undefined ? '' : `\`${JSON.stringify(value)}\``} | ${meaning} |`;
  });
  return `<!-- Made by \`npm run docs\` from src/sdk and scripts/docs/sdk.ts. -->

# The client for services

In a checkout, \`npm run build\` makes the package \`@cachectl/client\`, which has no dependencies: \`npm install PATH/build/client\` puts it into your service. The package \`cachectl\`, which brings the command line and a Node for it, has the same client. Both work from Node 20 on, also under \`--permission --allow-net\`. \`@cachectl/client\` can also be loaded by \`require\`, as Jest and NestJS do.

\`\`\`ts
import { connect } from 'cachectl';

await using cache = await connect({ seeds: ['127.0.0.1:7400'] });

await cache.set('greeting', 'hello', { ttl: '10m' });
const bytes = await cache.get('greeting'); // Uint8Array, or undefined where the key is missing
await cache.incr('visits');
\`\`\`

| call | resolves to |
|---|---|
| \`get(key)\` | the value's bytes, or \`undefined\` |
| \`getMany(keys)\` | one of these for each key, in their order |
| \`set(key, value, { ttl, onlyIf })\` | whether it was stored; \`onlyIf\` is \`'absent'\` or \`'present'\` |
| \`setMany(entries, { ttl })\` | nothing; it is not atomic |
| \`delete(key, { holdOff, keepTrying })\` | whether the key was there; the options are for [sources that lag, and a cache that is away](sdk-reads.md#more-to-know) |
| \`deleteMany(keys)\` | how many of the keys were there |
| \`incr(key, { by })\` | the sum |
| \`ttl(key)\` | milliseconds, \`Infinity\` for a key without an end, \`undefined\` for a missing key |
| \`getOrSet({ key, load, … })\` | the value, from the cache or from \`load\`: [reads through to a source](sdk-reads.md), where \`read\`, \`getOrSetMany\`, \`put\`, \`wrap\`, \`lookup\` and \`invalidateTags\` are, too |
| \`store({ load, save, write })\` | an object that reads and [writes a source](sdk-writes.md), with the cache in between; at once |
| \`namespace(name)\` | an object with the same calls, whose keys begin with \`name:\`; at once. \`clear()\` deletes them all, and each node then looks through all that it has. The type \`CacheCalls\` fits both |
| \`stats()\` | counts of calls, hits, misses, failures, redirections, retries and more; at once, not a promise |
| \`status()\` | the nodes, each \`connected\`, \`idle\` or \`lost\`; at once |
| \`on(event, listener)\` | a function that takes the listener away; it is told the \`host:port\` of nodes that are \`lost\` or \`regained\` |
| \`close()\` | nothing, when the calls under way are settled; also by \`await using\`. \`closed\` is a promise of the same |

Keys and values are text, sent in UTF-8, or bytes. A duration is a number of milliseconds or a text with its unit, such as \`'250ms'\` or \`'10m'\`. Each call takes a \`timeout\` of its own, and a \`signal\` that ends the wait for its answer. A batch of more than 1,000 goes in portions, each within the timeout.

## Options of \`connect\`

| option | default | meaning |
|---|---|---|
${rows.join('\n')}

## When something fails

Every error is a \`CachectlError\` with a \`code\` of [errors](errors.md). A call is settled within its timeout, whatever the network does. After \`ERR_CACHECTL_TIMEOUT\` and \`ERR_CACHECTL_CONNECT\` a write may have been carried out all the same. Where the client gives a connection up with a write under way, it resets it. A node that sees the reset drops the write, which might else come after later ones. A node does not see it if the network loses it, or while it has stopped reading from that client. After a lost reset the node counts the connection until it sends on it, or until keepalive ends it after about 5 minutes.

Cache trouble is a miss: \`get\` and \`getMany\` answer \`undefined\` where the node is not reached, does not answer in time, has too much to do, or answers an error. \`stats().readsFailedAsMiss\` counts them. \`onReadError: 'throw'\` turns that off. Mistakes, such as a wrong secret or an option that is not allowed, are always errors.

Within its timeout a call is tried again, up to three times, after a random pause: where a node has refused it for the moment, or never got it. One that may have been carried out is tried again only if it is a read. All that is at most a tenth of all calls. Where a node was lost within the last 3 seconds, calls that were not sent wait for another one to take over, as long as their timeout. So \`timeout: '3s'\` carries most calls over a failover, and 250 ms keep callers from waiting for one.

A node that leaves most calls unanswered is left alone for half a second at first, then for up to five, with one call each time to see whether it is back: its callers fail at once. Tries to connect to a node are spaced out up to two seconds, and the map of slots is read anew from the other nodes.

## OpenTelemetry

\`\`\`ts
import { instrument } from 'cachectl/otel';

const stop = instrument({ keys: false });
\`\`\`

It makes spans and metrics of all clients in the process, and needs the package \`@opentelemetry/api\`. Register your providers first. Calls and loads become spans where their caller has one; \`keys: true\` adds the keys.

| metric | kind, unit | attributes |
|---|---|---|
| \`db.client.operation.duration\` | histogram, s | \`db.operation.name\`, \`error.type\`, \`server.address\`, \`server.port\` |
| \`cachectl.load.duration\` | histogram, s | \`error.type\` |
| \`cachectl.reads\` | counter | \`cachectl.outcome\`, \`cachectl.stale\` |
| \`cachectl.troubles\` | counter | \`cachectl.during\` |
| \`cachectl.node.changes\` | counter | \`server.address\`, \`server.port\`, \`cachectl.state\` |

All of it comes from \`node:diagnostics_channel\`, where you can listen yourself: \`cachectl:node\` tells \`{ node, state }\` of what is \`lost\` and \`regained\`, \`tracing:cachectl:call:start\` and \`:asyncEnd\` tell \`{ command, key, node, durationMs, error }\` of each call to a node, and there are [three more](sdk-reads.md#seeing-it).

## The near cache

With \`near: { maxBytes: '64mb' }\`, \`get\`, \`getMany\` and \`getOrSet\` answer from this process' memory what was read before. Nodes tell when a key changes, so another client's change is seen as soon as that message comes. Where no message can come the near cache is emptied: when a connection is lost or slots change their owner, and when a node does not answer for its keys, which is asked once a second. If the network is cut, a value may be up to 3 seconds old. It is never kept longer than \`ttl\`. On Linux, the time in which the machine sleeps counts. A virtual machine that is paused may not know of that time: for up to 3 seconds after it goes on, a value can be older by that much. What this client writes it sees at once, and a read that waits for another client's load ends with it.

Memory is bounded by \`maxBytes\`; what is used often stays. It needs RESP3: cachectl, Redis 6 and newer, Valkey.

## Hot keys

One key that everybody reads can be too much for its node. With \`hotLag: '500ms'\`, nodes tell the client which keys are read that much (1,000 times a second, \`--hot-key-rate\`), and \`get\` and \`getMany\` of those may be answered by replicas that are at most 250 ms behind. They, and \`getOrSet\`, may also be answered by what this process has read in the last 250 ms. What this client writes it still sees at once. All other keys are read as without it, and so are all keys where a node is of an earlier release. \`stats().hotReads\` counts the reads that did not go to a primary.
`;
}
