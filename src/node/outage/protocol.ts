/** The bodies of `STANDIN` and `STOODIN` frames, and whom a member sends them to. */
import { createHmac } from 'node:crypto';
import { z } from 'zod';
import {
  isProxy,
  nodeFactsSchema,
  nodeIdSchema,
  PUSHES,
  readKnown,
  type MapNode,
  type NodeId,
} from '../../model/index.ts';

/** Each member asks all of them, and follows the first that answers. */
const STAND_INS = 3;

const count = z.int().min(0);

export const standInCallSchema = z.strictObject({
  clusterId: z.string(),
  /** The stand-in's own, if the caller knows it. */
  bootId: z.string(),
  /** See `tokenProof`. The state needs it: a removed member may know a boot id, and must not learn newer ones. */
  proof: z.string(),
  id: nodeIdSchema,
  isProxy: z.boolean(),
  /** Of the tenants with a connection quota that have or want connections at the caller. */
  demands: z.array(
    z.strictObject({ tenant: z.string(), held: count, wanted: count, share: count }),
  ),
  wantsState: z.boolean(),
});

/** One whole push of each topic. */
const relayedStateSchema = z.strictObject({
  map: PUSHES.map,
  tenants: PUSHES.tenants,
  access: PUSHES.access,
  guardrails: PUSHES.guardrails,
  functions: PUSHES.functions,
  config: PUSHES.config.optional(),
  securePorts: PUSHES['secure-ports'].optional(),
});

export const standInAnswerSchema = z.strictObject({
  hasLeader: z.boolean(),
  /** Changes with the state. */
  version: z.string(),
  state: relayedStateSchema.optional(),
  shares: z.array(z.strictObject({ tenant: z.string(), connections: count })),
});

/** All that a proxy keeps between starts. None of it is secret, and none of it admits a client. */
export const knownNodesSchema = z.object({
  clusterId: z.string(),
  nodes: z.array(nodeFactsSchema.pick({ id: true, host: true, replicationPort: true })),
});

export type StandInCall = Readonly<z.infer<typeof standInCallSchema>>;
export type StandInAnswer = Readonly<z.infer<typeof standInAnswerSchema>>;
export type RelayedPushes = Readonly<z.infer<typeof relayedStateSchema>>;
export type KnownNodes = Readonly<z.infer<typeof knownNodesSchema>>;

export interface KnownNodesStore {
  readonly atStart: KnownNodes | undefined;
  save(known: KnownNodes): void;
}

/** The nodes that are up, in the same order at every member. */
export function candidatesAmong(nodes: readonly MapNode[]): MapNode[] {
  return nodes
    .filter((node) => !isProxy(node) && node.state !== 'down')
    .toSorted((one, other) => (one.id < other.id ? -1 : 1));
}

export const standInsAmong = (nodes: readonly MapNode[]): MapNode[] =>
  candidatesAmong(nodes).slice(0, STAND_INS);

/** Shows a node that the caller has the same token. A node with another token learns nothing of use. */
export function tokenProof(token: string | undefined, clusterId: string, node: NodeId): string {
  return createHmac('sha256', token ?? '')
    .update(`cachectl stand-in ${clusterId} ${node}`)
    .digest('hex');
}

/** Undefined if the text is not JSON of that form. */
export function parseBody<Schema extends z.ZodType>(
  schema: Schema,
  text: string,
): z.output<Schema> | undefined {
  try {
    const body = readKnown(schema, JSON.parse(text));
    return body.success ? body.data : undefined;
  } catch {
    return undefined;
  }
}
