/** The failures and changes that are marked on a page's plots, and their legend. */
import { useMemo } from 'preact/hooks';
import { marksOf, type EventMark } from './event-marks.ts';
import { clockTime } from './format.ts';
import type { Range } from './history.ts';
import { usePolled } from './polled.ts';

const LISTED_MAX = 8;

/** @param isAllowed false for a token that cannot read the audit log */
export function useMarks(isAllowed = true): readonly EventMark[] {
  const path = (limit: number) => (isAllowed ? `v1/events?limit=${limit}` : undefined);
  // The long list costs the leader more, so the short one keeps it current.
  const long = usePolled<'event.list'>(path(1000), 30_000).answer;
  const short = usePolled<'event.list'>(path(100), 3000).answer;
  return useMemo(() => marksOf([...(long?.events ?? []), ...(short?.events ?? [])]), [long, short]);
}

interface Props {
  readonly marks: readonly EventMark[];
  readonly range: Range;
}

export function MarkList({ marks, range: [from, to] }: Props) {
  const shown = marks.filter(({ at }) => at >= from && at <= to);
  if (shown.length === 0) return null;
  return (
    <ul class="legend marks" aria-label="Marked on the plots">
      {shown.length > LISTED_MAX && (
        <li>{shown.length - LISTED_MAX} earlier: zoom in to list them</li>
      )}
      {shown.slice(-LISTED_MAX).map(({ at, kind, label }) => (
        <li key={`${at} ${label}`}>
          <span class={`rule ${kind}`} />
          {clockTime(at * 1000)} <strong>{label}</strong>
        </li>
      ))}
    </ul>
  );
}
