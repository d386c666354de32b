/** Shows a plan, and a button that applies it. Nothing changes before that. */
import { useEffect, useState } from 'preact/hooks';
import type { Plan } from '../meta/admin/index.ts';
import { moveSourceOf, roughSize, roughTime } from '../meta/admin/format.ts';
import { useCluster } from './cluster-context.ts';
import { Dialog, Fault, Warnings } from './dialog.tsx';
import { counted } from './format.ts';
import { TableHead } from './table.tsx';

/** Further moves are only counted. */
const ROWS_MAX = 500;

interface Props<Shown extends Plan> {
  readonly title: string;
  readonly action: string;
  /** The text for an empty plan. */
  readonly nothing: string;
  /** Whether an empty plan can still be applied. */
  readonly isForNothing: boolean;
  readonly close: () => void;
  make(): Promise<Shown>;
  apply(plan: Shown): Promise<unknown>;
}

export function PlanDialog<Shown extends Plan & { readonly warnings?: readonly string[] }>({
  ...props
}: Props<Shown>) {
  const { title, action, nothing, isForNothing, close, make, apply } = props;
  const { refresh } = useCluster();
  const [plan, setPlan] = useState<Shown>();
  const [error, setError] = useState<unknown>();
  const [isApplying, setIsApplying] = useState(false);
  const load = () => {
    setError(undefined);
    setPlan(undefined);
    make().then(setPlan, setError);
  };
  // oxlint-disable-next-line react/exhaustive-deps -- plan once, and again only on request
  useEffect(load, []);
  const submit = async (agreed: Shown) => {
    setIsApplying(true);
    try {
      await apply(agreed);
      refresh();
      close();
    } catch (fault) {
      setError(fault);
      setIsApplying(false);
    }
  };
  const isUseful = plan !== undefined && (isForNothing || plan.moves.length > 0);
  return (
    <Dialog {...{ title, close }}>
      {plan === undefined && error === undefined && <p>Planning …</p>}
      {plan !== undefined && <p>{plan.moves.length === 0 ? nothing : sumOf(plan)}</p>}
      <Warnings warnings={plan?.warnings} />
      {plan !== undefined && plan.moves.length > 0 && <Moves moves={plan.moves} />}
      {error !== undefined && <Fault {...{ error }} />}
      <div class="actions">
        {isUseful && error === undefined && (
          <button
            type="button"
            class="primary"
            disabled={isApplying}
            onClick={() => void submit(plan)}
          >
            {action}
          </button>
        )}
        {error !== undefined && (
          <button type="button" onClick={load}>
            Plan again
          </button>
        )}
        <button type="button" onClick={close}>
          Cancel
        </button>
      </div>
    </Dialog>
  );
}

function sumOf({ moves }: Plan): string {
  const shards = new Set(moves.map(({ shard }) => shard)).size;
  const bytes = moves.reduce((sum, move) => sum + move.bytes, 0);
  const switches = moves.filter(({ expectedPauseMs }) => expectedPauseMs > 0);
  const pauseMs = Math.max(0, ...switches.map(({ expectedPauseMs }) => expectedPauseMs));
  const pause =
    switches.length === 0
      ? 'No primary changes.'
      : `${counted(switches.length, 'primary changes', 'primaries change')}: ` +
        `writes to such a shard wait for about ${roughTime(pauseMs)}.`;
  return `${counted(moves.length, 'move')} of ${counted(shards, 'shard')}, ${roughSize(bytes)} to copy. ${pause}`;
}

function Moves({ moves }: Pick<Plan, 'moves'>) {
  return (
    // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- for keyboard scrolling
    <section class="scroll" tabIndex={0} aria-label="Planned moves">
      <table>
        <TableHead titles={['Shard', 'From', 'To', 'As', 'Bytes']} numbers={['Bytes']} />
        <tbody>
          {moves.slice(0, ROWS_MAX).map((move) => (
            <tr key={`${move.shard} ${move.to}`}>
              <td>{move.shard}</td>
              <td>{moveSourceOf(move) ?? '–'}</td>
              <td>{move.toName ?? '–'}</td>
              <td>{move.to === null ? '' : move.toPrimary ? 'primary' : 'replica'}</td>
              <td class="number">{roughSize(move.bytes)}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {moves.length > ROWS_MAX && <p class="quiet">and {moves.length - ROWS_MAX} more</p>}
    </section>
  );
}
