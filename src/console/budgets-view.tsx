/** The tenants' service level objectives and their remaining error budgets. */
import { formatDuration } from '../model/quantities.ts';
import type { ObjectiveView } from '../meta/admin/index.ts';
import { Absent } from './absent.tsx';
import type { LiveState } from './live.ts';
import { Mark } from './mark.tsx';
import { goodShare } from './objectives.ts';
import { Card } from './card.tsx';
import { Table } from './table.tsx';

const share = new Intl.NumberFormat('en', { style: 'percent', maximumFractionDigits: 3 });
const left = new Intl.NumberFormat('en', { style: 'percent', maximumFractionDigits: 1 });
const rate = new Intl.NumberFormat('en', { maximumFractionDigits: 1 });

export function BudgetsView({ liveState }: { readonly liveState: LiveState }) {
  const objectives = liveState.answers['v1/objectives']?.objectives;
  return (
    <Card title="Error budgets">
      <Absent {...{ liveState }} path="v1/objectives" what="objectives" />
      {objectives?.length === 0 && <p class="quiet">No tenant has an objective yet.</p>}
      {objectives !== undefined && objectives.length > 0 && (
        <>
          <Table titles={['Tenant', 'Objective', 'State', 'Current', 'Budget left', 'Burn rate']}>
            {objectives.map((objective) => (
              <Row key={`${objective.tenant} ${objective.kind}`} {...objective} />
            ))}
          </Table>
          <p class="quiet">
            A burn rate of 1 uses up the budget in exactly one period; a rate of 10, in a tenth of
            it.
          </p>
        </>
      )}
    </Card>
  );
}

function Row(objective: ObjectiveView) {
  const { tenant, kind, target, thresholdMs, periodMs, budgetLeft, burnRates, isAlerting } =
    objective;
  const bound = thresholdMs === undefined ? '' : ` within ${thresholdMs} ms`;
  const current = goodShare(objective);
  const isSpent = budgetLeft <= 0;
  const width = `${Math.max(0, Math.min(100, 100 * budgetLeft))}%`;
  return (
    <tr>
      <td>{tenant}</td>
      <td>
        {kind} {share.format(target)}
        {bound} over {formatDuration(periodMs)}
      </td>
      <td>
        <Mark kind={isSpent ? 'bad' : isAlerting ? 'warn' : 'well'} />{' '}
        {isSpent ? 'missed' : isAlerting ? 'burning fast' : 'met'}
      </td>
      <td>{current === undefined ? 'no requests' : share.format(current)}</td>
      <td>
        <span class={isSpent || isAlerting ? 'share full' : 'share'}>
          {left.format(budgetLeft)}
          <span class="line-of" style={{ width }} aria-hidden="true" />
        </span>
      </td>
      <td>
        {burnRates.map(({ windowMs, rate: burned }) => (
          <span key={windowMs} class="burn">
            <span class="quiet">{formatDuration(windowMs)}</span> {rate.format(burned)}
          </span>
        ))}
      </td>
    </tr>
  );
}
