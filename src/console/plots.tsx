/** Plots of the cluster's load: the last five minutes, or the last day. */
import { useMemo, useState } from 'preact/hooks';
import { roughSize, roughTime } from '../meta/admin/format.ts';
import { columnsOf } from './history.ts';
import type { LiveState } from './live.ts';
import { Plot } from './plot.tsx';
import { count } from './format.ts';

const SPANS = {
  minutes: { title: 'Last 5 minutes', spanS: 300 },
  day: { title: 'Last day', spanS: 86_400 },
} as const;

type Span = keyof typeof SPANS;

/** The sampling interval of the day's history. */
const DAY_SAMPLE_MS = 600_000;

const percent = (value: number) => `${value.toFixed(value < 99.95 && value > 0 ? 1 : 0)} %`;

export function Plots({ liveState }: { readonly liveState: LiveState }) {
  const [span, setSpan] = useState<Span>('minutes');
  const samples = liveState.answers['v1/history']?.samples;
  const day = useMemo(() => columnsOf(samples ?? [], DAY_SAMPLE_MS), [samples]);
  const columns = span === 'day' ? day : liveState.columns;
  const { at, opsPerSecond, hitPercent, lagMs, inTimePercent, evictedPerSecond } = columns;
  const { title, spanS } = SPANS[span];
  const hasLatency = inTimePercent.some((value) => value !== null);
  return (
    <section aria-label={title}>
      {samples !== undefined && (
        <fieldset class="spans">
          <legend class="unseen">Time range</legend>
          {(['minutes', 'day'] as const).map((one) => (
            <label key={one}>
              <input
                type="radio"
                name="span"
                checked={one === span}
                onChange={() => setSpan(one)}
              />
              {SPANS[one].title}
            </label>
          ))}
        </fieldset>
      )}
      {span === 'day' && at.length === 0 && (
        <p class="quiet">No data until the first ten minutes have passed.</p>
      )}
      <div class="plots">
        <Plot
          title="Operations per second"
          top={10}
          format={count}
          {...{ at, spanS, values: opsPerSecond }}
        />
        <Plot title="Hit rate" top={100} format={percent} {...{ at, spanS, values: hitPercent }} />
        <Plot
          title="Memory in use"
          top={1024 ** 2}
          format={roughSize}
          {...{ at, spanS, values: columns.usedBytes }}
        />
        <Plot
          title="Evictions per second"
          top={10}
          format={count}
          {...{ at, spanS, values: evictedPerSecond }}
        />
        <Plot
          title="Replication lag"
          top={10}
          format={roughTime}
          {...{ at, spanS, values: lagMs }}
        />
        {hasLatency && (
          <Plot
            title="Calls within threshold"
            top={100}
            format={percent}
            {...{ at, spanS, values: inTimePercent }}
          />
        )}
      </div>
    </section>
  );
}
