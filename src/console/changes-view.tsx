/** The moves and rollouts in progress, and the audit log. */
import type { MoveView, NodeView, RolloutView } from '../meta/admin/index.ts';
import { moveSourceOf, roughSize, roughTime } from '../meta/admin/format.ts';
import { useCluster } from './cluster-context.ts';
import { Events } from './events.tsx';
import type { LiveState } from './live.ts';
import { Mark } from './mark.tsx';
import { Share } from './share.tsx';
import { Card } from './card.tsx';
import { Table } from './table.tsx';

export function ChangesView({ liveState }: { readonly liveState: LiveState }) {
  const { answers } = liveState;
  return (
    <>
      <Moves moves={answers['v1/moves']?.moves ?? []} />
      <Rollouts
        rollouts={answers['v1/rollouts']?.rollouts ?? []}
        nodes={answers['v1/status']?.nodes ?? []}
      />
      <Events events={answers['v1/events']?.events} shown={100} isWhole />
    </>
  );
}

function Moves({ moves }: { readonly moves: readonly MoveView[] }) {
  const { api, execute } = useCluster();
  const steer = (id: number, verb: 'pause' | 'resume') =>
    execute(async () => api.ask<'move.pause'>('POST', `v1/moves/${id}/${verb}`, {}));
  return (
    <Card title="Moves">
      {moves.length === 0 ? (
        <p class="quiet">No moves in progress.</p>
      ) : (
        <Table titles={['Shard', 'Route', 'Reason', 'Phase', 'Copied']} hasActions>
          {moves.map((move) => (
            <tr key={move.id}>
              <td>{move.shard}</td>
              <td>{wayOf(move)}</td>
              <td>{move.reason}</td>
              <td>{move.isPaused ? `${move.phase}, paused` : move.phase}</td>
              <td>
                <Share part={move.copiedBytes} whole={move.totalBytes} write={roughSize} />
                {move.etaMs !== null && `, ${roughTime(move.etaMs)} to go`}
              </td>
              <td class="pinned">
                <button
                  type="button"
                  aria-label={`${move.isPaused ? 'Resume' : 'Pause'} the move of shard ${move.shard}`}
                  onClick={() => steer(move.id, move.isPaused ? 'resume' : 'pause')}
                >
                  {move.isPaused ? 'Resume' : 'Pause'}
                </button>
              </td>
            </tr>
          ))}
        </Table>
      )}
    </Card>
  );
}

const wayOf = (move: MoveView): string => `${moveSourceOf(move) ?? '–'} → ${move.toName ?? '–'}`;

interface RolloutsProps {
  readonly rollouts: readonly RolloutView[];
  readonly nodes: readonly NodeView[];
}

const ROLLOUT_MARKS = { done: 'well', 'rolled-back': 'bad' } as const;

function Rollouts({ rollouts, nodes }: RolloutsProps) {
  const { api, execute } = useCluster();
  const steer = ({ document, revision }: RolloutView, verb: 'pause' | 'resume' | 'rollback') =>
    execute(async () => {
      const path = `v1/rollouts/${encodeURIComponent(document)}/${verb}`;
      return api.ask<'rollout.pause'>('POST', path, { ifRevision: revision });
    });
  return (
    <Card title="Configuration rollouts">
      {rollouts.length === 0 && <p class="quiet">No rollouts yet.</p>}
      <ul class="rows">
        {rollouts.map((rollout) => {
          const { document, version, versionBefore, phase, isPaused, error } = rollout;
          const isOver = phase === 'done' || phase === 'rolled-back';
          return (
            <li key={document}>
              <Mark kind={isOver ? ROLLOUT_MARKS[phase] : 'busy'} />
              <strong>{document}</strong> version {version}: {phase}
              {isPaused && ', paused'}
              <span>nodes</span>
              <Share part={rollout.nodes.length} whole={nodes.length} write={String} />
              {error !== undefined && <span>{error}</span>}
              {!isOver && (
                <>
                  <button
                    type="button"
                    onClick={() => steer(rollout, isPaused ? 'resume' : 'pause')}
                  >
                    {isPaused ? 'Resume' : 'Pause'}
                  </button>
                  <button type="button" onClick={() => steer(rollout, 'rollback')}>
                    {versionBefore === 0
                      ? 'Roll back on all nodes'
                      : `Roll back to version ${versionBefore}`}
                  </button>
                </>
              )}
            </li>
          );
        })}
      </ul>
    </Card>
  );
}
