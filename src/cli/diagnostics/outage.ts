/** When no meta leader answers: asks the nodes directly whether the cache is still serving. */
import { z } from 'zod';
import { CachectlError } from '../../model/errors.ts';
import { few, plural } from '../../model/few.ts';
import { HEALTH_COMMAND, parseHealth, type ServingHealth } from '../../model/health.ts';
import { exchange } from '../../tools/load/exchange.ts';
import { DIRECTORY_METHOD, type Directory } from '../../meta/directory.ts';
import { RpcClient } from '../../rpc/index.ts';
import { callPeers } from '../admin/ask.ts';
import { ReplyError, replyText } from '../../base/resp/index.ts';
import { CERTIFICATE_REQUIRED } from '../../base/runtime/node/tls/handshake-error.ts';
import type { Address, ClientRuntime } from '../../base/runtime/index.ts';
import type { ClusterTarget } from '../admin/cluster-target.ts';
import { networkTo } from '../admin/target-network.ts';
import {
  clientAddressOf,
  clientRuntimeFor,
  overEitherTransport,
  type ListedNode,
} from '../data/node-access.ts';
import { address } from '../input/kinds.ts';
import { rememberedNodes } from './known-nodes.ts';

const ANSWER_MS_MAX = 2000;

const directorySchema = z.object({
  clusterId: z.string(),
  nodes: z.array(
    z.object({ name: z.string(), host: z.string(), port: z.int(), tlsPort: z.int().optional() }),
  ),
});

interface NodeFinding {
  readonly name: string;
  /** `unknown`: it gave no usable answer. */
  readonly state: ServingHealth['state'] | 'unknown';
  readonly hasLeader: boolean;
  readonly shardsTotal: number;
  readonly shardsServed: number;
  readonly shardsUnserved: number;
  readonly problem: string;
}

/** `details.cache` of the error. */
interface CacheFinding {
  readonly state: NodeFinding['state'];
  readonly shardsTotal: number;
  readonly shardsServed: number;
  readonly nodes: readonly NodeFinding[];
}

/** `details.health` of the error. As with a leader, one shard that is not served makes a cluster `down`. */
const HEALTH = {
  serving: 'degraded',
  partial: 'down',
  'not-serving': 'down',
  unknown: 'unknown',
} as const satisfies Record<CacheFinding['state'], string>;

/**
 * The same error, with what the nodes say. Its code stays, and so does the exit code.
 *
 * @param given the nodes that the user has named
 */
export async function withCacheState(
  failure: CachectlError,
  target: ClusterTarget,
  given: readonly Address[] | undefined,
  timeoutMs: number,
): Promise<CachectlError> {
  const runtime = await clientRuntimeFor(target.tlsCa);
  const answerMs = Math.min(timeoutMs, ANSWER_MS_MAX);
  const { clusterId, nodes } =
    given === undefined
      ? await findNodes(runtime, target, failure.code === 'ERR_CACHECTL_CONNECT' ? 0 : answerMs)
      : { clusterId: '', nodes: given.map((one) => ({ ...one, name: address.format(one) })) };
  const { code, message, hint, details } = failure;
  if (nodes.length === 0) {
    const advice =
      'To check whether the nodes are still serving, pass their addresses with --nodes.';
    return new CachectlError(code, message, {
      details: { ...details, health: HEALTH.unknown },
      hint: hint === undefined ? advice : `${hint}\n  ${advice}`,
    });
  }
  const findings = await Promise.all(
    nodes.map(async (node) =>
      findingOf(node.name, await askHealth(node, target, clusterId, answerMs)),
    ),
  );
  const cache = summarize(findings);
  const lines = [message, headline(cache), ...explanations(findings)];
  return new CachectlError(code, lines.join('\n  '), {
    ...(hint === undefined ? {} : { hint }),
    details: { ...details, health: HEALTH[cache.state], cache },
  });
}

/** @param answerMs how long to wait for a meta peer; 0: none is running */
async function findNodes(
  runtime: ClientRuntime,
  target: ClusterTarget,
  answerMs: number,
): Promise<Directory> {
  const remembered = directorySchema.safeParse(rememberedNodes(target)).data;
  const reported = answerMs === 0 ? undefined : await askPeers(runtime, target, answerMs);
  if (reported === undefined || reported.nodes.length === 0)
    return remembered ?? { clusterId: '', nodes: [] };
  // Only a leader knows the TLS ports.
  const tlsPorts = new Map(remembered?.nodes.map(({ name, tlsPort }) => [name, tlsPort]));
  const nodes = reported.nodes.map((node) => ({ ...node, tlsPort: tlsPorts.get(node.name) }));
  return { ...reported, nodes: nodes.toSorted((one, other) => (one.name < other.name ? -1 : 1)) };
}

async function askPeers(
  runtime: ClientRuntime,
  { addresses, token, tlsCa }: ClusterTarget,
  answerMs: number,
): Promise<Directory | undefined> {
  const client = new RpcClient(
    { ...runtime, network: await networkTo(tlsCa) },
    { addresses, token, connectTimeoutMs: answerMs / 2 },
  );
  const body = await callPeers(client, DIRECTORY_METHOD, {}, answerMs, true).catch(() => undefined);
  client.close();
  return directorySchema.safeParse(body).data;
}

/** @returns its health, or why that is unknown */
async function askHealth(
  node: ListedNode,
  target: ClusterTarget,
  clusterId: string,
  answerMs: number,
): Promise<ServingHealth | string> {
  try {
    const [reply] = await overEitherTransport(node, target.tlsCa, async (tlsCa) => {
      const place = { address: clientAddressOf(node, tlsCa) };
      return exchange(
        await clientRuntimeFor(tlsCa, target.identity),
        place,
        [[HEALTH_COMMAND]],
        answerMs,
      );
    });
    if (reply instanceof ReplyError && reply.text.includes(CERTIFICATE_REQUIRED)) {
      return 'it requires a client certificate: pass --tls-cert and --tls-key';
    }
    const health = parseHealth(replyText(reply) ?? '');
    if (health === undefined) return 'it does not report its health, as with older releases';
    const isForeign = clusterId !== '' && ![clusterId, ''].includes(health.clusterId);
    return isForeign ? `it belongs to cluster ${health.clusterId}` : health;
  } catch (error) {
    if (error instanceof CachectlError) return error.message;
    throw error;
  }
}

function findingOf(name: string, answer: ServingHealth | string): NodeFinding {
  if (typeof answer === 'string') {
    const counts = { shardsTotal: 0, shardsServed: 0, shardsUnserved: 0 };
    return { name, state: 'unknown', hasLeader: false, ...counts, problem: answer };
  }
  const { clusterId: _, ...health } = answer;
  return { name, ...health };
}

function summarize(nodes: readonly NodeFinding[]): CacheFinding {
  const shardsTotal = Math.max(...nodes.map((node) => node.shardsTotal));
  const served = nodes.reduce((sum, node) => sum + node.shardsServed, 0);
  const shardsServed = Math.min(served, shardsTotal);
  const isUnknown = nodes.every(({ state }) => state === 'unknown');
  const isWhole = shardsServed === shardsTotal && nodes.every((node) => node.shardsUnserved === 0);
  const known = shardsServed === 0 ? 'not-serving' : isWhole ? 'serving' : 'partial';
  return { state: isUnknown ? 'unknown' : known, shardsTotal, shardsServed, nodes };
}

function headline({ state, shardsServed, shardsTotal, nodes }: CacheFinding): string {
  const plane = nodes.some(({ hasLeader }) => hasLeader)
    ? 'Nodes reach a meta leader, although this command does not.'
    : 'The control plane is down, so failovers and changes wait.';
  const shards = plural(shardsTotal, 'shard');
  switch (state) {
    case 'serving':
      return `The cache is serving all ${shards}. ${plane}`;
    case 'partial':
      // Nodes with different shard maps can claim the same shard.
      if (shardsServed === shardsTotal) {
        return `The nodes disagree on whether all ${shards} are served. ${plane}`;
      }
      return `Only ${shardsServed} of ${shards} are confirmed to be served. ${plane}`;
    case 'not-serving':
      return `The cache is not serving. ${plane}`;
    case 'unknown':
      return 'No node has confirmed that the cache is serving.';
  }
}

function explanations(nodes: readonly NodeFinding[]): string[] {
  const troubled = nodes.filter(({ state }) => state !== 'serving');
  return [...Map.groupBy(troubled, ({ problem }) => problem)]
    .slice(0, 10)
    .map(([problem, same]) => `! ${few(same.map(({ name }) => name))}: ${problem}`);
}
