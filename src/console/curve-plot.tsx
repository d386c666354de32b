/** A tenant's estimated hit rate by memory size. A table repeats it for screen readers. */
import { plottedRates } from '../model/hit-curve.ts';
import { useState } from 'preact/hooks';
import type { CurveView } from '../meta/admin/index.ts';
import { NO_ESTIMATE, roughSize } from '../meta/admin/format.ts';
import { useCluster } from './cluster-context.ts';
import { Fault, useAttempt } from './dialog.tsx';
import { TableHead } from './table.tsx';

const WIDTH = 320;
const HEIGHT = 80;

export function CurvePlot({ name }: { readonly name: string }) {
  const { api } = useCluster();
  const [curve, setCurve] = useState<CurveView>();
  const { error, attempt } = useAttempt();
  const ask = attempt(async () => {
    const path = `v1/tenants/${encodeURIComponent(name)}/curve`;
    setCurve((await api.ask<'tenant.curve'>('GET', path)).curve);
  });
  return (
    <details
      onToggle={({ currentTarget }) => {
        if (currentTarget.open) ask();
      }}
    >
      <summary>Hit rate by memory</summary>
      {curve === null && <p>No reads were reported in the last 30 seconds.</p>}
      {curve !== undefined && curve !== null && <Drawn {...{ curve }} />}
      {curve?.isPartial === true && <p>Other sizes are unknown: {NO_ESTIMATE}.</p>}
      {error !== undefined && <Fault {...{ error }} />}
    </details>
  );
}

function Drawn({
  curve: { points, policies, capacityBytes },
}: {
  readonly curve: NonNullable<CurveView>;
}) {
  const { top, bottom } = plottedRates({ points });
  const dots = points.map(({ memoryBytes, hitRate }, at) => ({
    x: (at * WIDTH) / Math.max(1, points.length - 1),
    y: ((top - hitRate) / (top - bottom)) * HEIGHT,
    isNow: memoryBytes === capacityBytes,
  }));
  const now = dots.find(({ isNow }) => isNow);
  const percent = (share: number): string => `${(100 * share).toFixed(1)} %`;
  return (
    <>
      <svg viewBox={`0 -2 ${WIDTH} ${HEIGHT + 4}`} class="curve" aria-hidden="true">
        <polyline points={dots.map(({ x, y }) => `${x},${y}`).join(' ')} />
        {now !== undefined && <circle cx={now.x} cy={now.y} r="3" />}
        {/* The curve rises, so these two corners are free for labels. */}
        <text x="0" y="6">
          {(100 * top).toFixed(0)} %
        </text>
        <text x={WIDTH} y={HEIGHT - 1} text-anchor="end">
          {(100 * bottom).toFixed(0)} %
        </text>
      </svg>
      <table>
        <TableHead titles={['Memory', 'Hits']} />
        <tbody>
          {points.map(({ memoryBytes, hitRate }) => (
            <tr key={memoryBytes}>
              <th scope="row">
                {roughSize(memoryBytes)}
                {memoryBytes === capacityBytes && ' (now)'}
              </th>
              <td>{percent(hitRate)}</td>
            </tr>
          ))}
          {policies.map(({ policy, hitRate }) => (
            <tr key={policy}>
              <th scope="row">now, with {policy}</th>
              <td>{percent(hitRate)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </>
  );
}
