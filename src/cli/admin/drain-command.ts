/** The base of the commands that wait until a node holds no shards. */
import { plural } from '../../model/few.ts';
import { CachectlError } from '../../model/errors.ts';
import { isMoveOver } from '../../model/move-phase.ts';
import { formatDuration } from '../../model/quantities.ts';
import type { MoveView, NodeView } from '../../meta/admin/index.ts';
import { clock } from '../../base/runtime/node/clock.ts';
import { AdminCommand } from './admin-command.ts';
import { MoveProgress } from './move-progress.ts';
import { pause } from '../output/pause.ts';
import { withProgress } from '../output/progress.ts';
import { nodesNamed } from '../processes/whole-name.ts';

/** How long to wait without progress. A failed move is retried sooner than this. */
const STALLED_MS_MAX = 5000;
/** The same for a dead node, whose replicas are rebuilt only after a grace period of 10 s. */
const DEAD_MS_MAX = 15_000;

export abstract class DrainCommand extends AdminCommand {
  /** The ids of the named node or of all its processes; the text itself if nothing matches. */
  protected async nodesNamed(
    flags: Readonly<Record<string, unknown>>,
    text: string,
  ): Promise<readonly string[]> {
    const { nodes } = await this.ask(flags, 'node.list', {});
    const meant = nodesNamed(text, nodes).map(({ id }) => id);
    return meant.length === 0 ? [text] : meant;
  }

  /**
   * @throws {CachectlError} `ERR_CACHECTL_FAILED` if shards remain but nothing moves, and
   * `ERR_CACHECTL_TIMEOUT` after `limitMs`
   */
  protected async untilEmpty(
    flags: Readonly<Record<string, unknown>>,
    begun: NodeView,
    limitMs = Infinity,
  ): Promise<NodeView> {
    const nowMs = (): number => clock.monotonicUs() / 1000;
    const listMoves = async (): Promise<readonly MoveView[]> => {
      const { moves } = await this.ask(flags, 'move.list', { all: true });
      return moves.filter(({ from }) => from === begun.id);
    };
    const isEarlier = new Set((await listMoves()).filter(isMoveOver).map(({ id }) => id));
    const progress = new MoveProgress(nowMs());
    let node = begun;
    let movedAtMs = nowMs();
    const endMs = movedAtMs + limitMs;
    const message = () =>
      `${progress.message}, ${plural(shardsOn(node), 'shard')} left on ${node.name}`;
    return withProgress(message, async () => {
      while (shardsOn(node) > 0) {
        await pause(progress.nextPollMs);
        const before = shardsOn(node);
        const shown = await this.ask(flags, 'node.show', { node: begun.id }).catch(unlessGone);
        // A leaving node that is down is removed as soon as it is empty.
        if (shown === undefined) return { ...node, primaries: 0, replicas: 0, learners: 0 };
        ({ node } = shown);
        const moves = (await listMoves()).filter(({ id }) => !isEarlier.has(id));
        progress.saw(moves, nowMs());
        if (shardsOn(node) !== before || !moves.every(isMoveOver)) movedAtMs = nowMs();
        const stallLimitMs = node.state === 'down' ? DEAD_MS_MAX : STALLED_MS_MAX;
        if (nowMs() - movedAtMs > stallLimitMs) {
          const { problems } = await this.ask(flags, 'cluster.status', {});
          throw stuck(node, problems);
        }
        if (nowMs() > endMs) {
          const left = `${plural(shardsOn(node), 'shard')} left on ${node.name}`;
          throw new CachectlError(
            'ERR_CACHECTL_TIMEOUT',
            `${left} after ${formatDuration(limitMs)}`,
          );
        }
      }
      return node;
    });
  }
}

/** Rethrows any error but that for a missing object. */
export function unlessGone(error: unknown): undefined {
  if (error instanceof CachectlError && error.code === 'ERR_CACHECTL_NOT_FOUND') return undefined;
  throw error;
}

function shardsOn({ primaries, replicas, learners }: NodeView): number {
  return primaries + replicas + learners;
}

/** @param problems the cluster's problems, which may explain it */
function stuck(node: NodeView, problems: readonly string[]): CachectlError {
  const why = problems.length === 0 ? '' : ` (${problems.join('; ')})`;
  const message = `no other node can take the ${plural(shardsOn(node), 'shard')} of ${node.name}${why}`;
  const hint = `Start another node in a separate zone, free memory on the others, lower the tenants' --replicas, or keep this one: cachectl node undrain ${node.name}`;
  return new CachectlError('ERR_CACHECTL_FAILED', message, { hint });
}
