/**
 * The call with which a scaled-down node drains itself, using its join token instead of the admin
 * token. It reveals only what a member can tell from the shard map.
 */
import { z } from 'zod';
import { CachectlError } from '../../model/index.ts';
import { isMoveOver } from '../../model/move-phase.ts';
import type { CallHandler } from '../peer-options.ts';
import type { OperationName } from './schemas.ts';
import type { AdminService } from './service.ts';
import { nodeViewSchema, moveViewSchema } from './views.ts';

/** Like all methods `node.*` outside the admin API, it needs the role `join`. */
export const DEPART_METHOD = 'node.depart';

const inputSchema = z.object({ nodes: z.array(z.string()).max(1000) });
const nodesSchema = z.object({ nodes: z.array(nodeViewSchema) });
const movesSchema = z.object({ moves: z.array(moveViewSchema) });

export const departureSchema = z.object({
  nodes: z.array(
    z.object({
      id: z.string(),
      name: z.string(),
      isStopped: z.boolean(),
      shards: z.int(),
      /** Whether a shard is moving away from it. */
      isMoving: z.boolean(),
    }),
  ),
});

export type Departure = z.infer<typeof departureSchema>;

/** Drains the given nodes as leaving ones, if any, and answers with the progress of all nodes. */
export function departCall(service: Pick<AdminService, 'call'>): CallHandler {
  return (body, answer, session) => {
    const caller = { name: `rpc ${session?.remote.host}` };
    const call = (name: OperationName, input: object, next: (output: unknown) => void): void =>
      service.call(caller, name, input, (outcome) =>
        outcome.ok ? next(outcome.body) : answer(outcome),
      );
    const drain = ([node, ...others]: readonly string[]): void => {
      if (node !== undefined) call('node.drain', { node, isLeaving: true }, () => drain(others));
      else call('node.list', {}, (nodes) => call('move.list', {}, (moves) => report(nodes, moves)));
    };
    const report = (listed: unknown, moved: unknown): void => {
      const moves = movesSchema.parse(moved).moves.filter((move) => !isMoveOver(move));
      const nodes = nodesSchema.parse(listed).nodes.map((node) => ({
        id: node.id,
        name: node.name,
        isStopped: node.isStopped === true,
        shards: node.primaries + node.replicas + node.learners,
        isMoving: moves.some(({ from }) => from === node.id),
      }));
      answer({ ok: true, body: { nodes } satisfies Departure });
    };
    const { data: input } = inputSchema.safeParse(body);
    if (input !== undefined) drain(input.nodes);
    else
      answer({
        ok: false,
        error: new CachectlError('ERR_CACHECTL_VALUE', 'nodes must be a list of ids'),
      });
  };
}
