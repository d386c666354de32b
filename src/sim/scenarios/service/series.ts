/** Aggregates the record into time series for plots. */
import { gapsOf, statisticOf, type Gap } from './measures.ts';
import { hasFailed, isOfCache, type Recorder } from './recorder.ts';

export interface Series {
  readonly title: string;
  readonly unit: string;
  /** Whether it describes the whole cluster, whichever group or tenant is selected. */
  readonly isOfCluster?: boolean;
  /** One value per time slice; undefined if there was nothing to measure. */
  readonly values: ReadonlyArray<number | undefined>;
}

/** Shorter gaps are ordinary latency, not unavailability. */
const GAP_US_MIN = 100_000;

/** @param who a group or a tenant; undefined: all of them */
export function seriesOf(
  recorder: Recorder,
  lastsMs: number,
  slices: number,
  who?: string,
): Series[] {
  const sliceUs = (lastsMs * 1000) / slices;
  const isMeant = ({
    group,
    tenant,
  }: {
    readonly group: string;
    readonly tenant: string;
  }): boolean => who === undefined || who === group || who === tenant;
  const calls = sliced(
    recorder.calls.filter(isMeant),
    slices,
    ({ atUs, tookUs }) => (atUs + tookUs) / sliceUs,
  );
  const loads = sliced(recorder.loads.filter(isMeant), slices, ({ atUs }) => atUs / sliceUs);
  const samples = sliced(recorder.samples, slices, ({ atUs }) => atUs / sliceUs);
  const aSecond = (count: number): number => (count * 1e6) / sliceUs;
  const part = (all: readonly unknown[], some: readonly unknown[]): number | undefined =>
    all.length === 0 ? undefined : some.length / all.length;
  const gaps = gapsOf(recorder.commands.filter(isMeant)).filter(
    ({ fromUs, toUs }) => toUs - fromUs >= GAP_US_MIN,
  );
  return [
    {
      title: 'answered',
      unit: '/s',
      values: calls.map((own) => aSecond(own.filter((call) => !hasFailed(call)).length)),
    },
    {
      title: 'failed',
      unit: '/s',
      values: calls.map((own) => aSecond(own.filter(hasFailed).length)),
    },
    {
      title: 'unavailable',
      unit: 'shards',
      values: calls.map((_, i) => {
        const isOpen = ({ fromUs, toUs }: Gap): boolean =>
          fromUs < (i + 1) * sliceUs && toUs > i * sliceUs;
        return new Set(gaps.filter(isOpen).map(({ shard }) => shard)).size;
      }),
    },
    {
      title: 'hit rate',
      unit: '',
      values: calls.map((own) => {
        const reads = own.filter(({ isRead }) => isRead);
        return part(reads, reads.filter(isOfCache));
      }),
    },
    {
      title: 'latency p99',
      unit: 'ms',
      values: calls.map((own) =>
        statisticOf(
          own.map(({ tookUs }) => tookUs / 1000),
          'p99',
        ),
      ),
    },
    { title: 'origin loads', unit: '/s', values: loads.map((own) => aSecond(own.length)) },
    {
      title: 'replicas behind',
      unit: 'ms',
      isOfCluster: true,
      values: samples.map((own) =>
        statisticOf(
          own.flatMap(({ members }) => [...members.values()].flatMap(({ lagMs }) => lagMs ?? [])),
          'max',
        ),
      ),
    },
  ];
}

function sliced<T>(all: readonly T[], slices: number, placeOf: (one: T) => number): T[][] {
  const found = Array.from({ length: slices }, (): T[] => []);
  for (const one of all) found.at(Math.floor(placeOf(one)))?.push(one);
  return found;
}
