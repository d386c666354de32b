import { useEffect, useState } from 'preact/hooks';
import type { ClusterStatus } from '../meta/admin/index.ts';
import { FIRST_FEATURE_VERSION } from '../model/features.ts';
import type { LiveState, Trouble } from './live.ts';
import { Mark, type MarkKind } from './mark.tsx';
import { VIEWS, type ViewName } from './address.ts';
import { count, counted } from './format.ts';

interface Props {
  readonly liveState: LiveState;
  readonly view: ViewName;
  /** Signs out; undefined if no token is required. */
  readonly leave: (() => void) | undefined;
  onRetry(): void;
}

const HEALTH_MARKS = {
  healthy: 'well',
  degraded: 'warn',
  down: 'bad',
  unknown: 'warn',
} as const satisfies Record<string, MarkKind>;

/** The health, and whether quotas refuse much traffic or there are other warnings. */
export function healthOf({ health, throttled = [], warnings }: ClusterStatus): string {
  const conjunction = health === 'healthy' ? 'but' : 'and';
  if (throttled.length > 0) return `${health}, ${conjunction} quotas refuse requests`;
  return warnings.length === 0 ? health : `${health}, ${counted(warnings.length, 'warning')}`;
}

/** The bar for a token that may not read the cluster's status. */
export function TenantBar({ leave }: Pick<Props, 'leave'>) {
  return (
    <header class="bar">
      <h1>cachectl</h1>
      <button type="button" class="end" onClick={leave}>
        Sign out
      </button>
    </header>
  );
}

export function Bar({ liveState, view, leave, onRetry }: Props) {
  const { answers, trouble } = liveState;
  const status = answers['v1/status'];
  const health = trouble === undefined ? status?.health : 'unknown';
  const text = trouble === undefined && status !== undefined ? healthOf(status) : health;
  return (
    <header class="bar">
      <button type="button" class="skip" onClick={() => document.querySelector('main')?.focus()}>
        Skip to content
      </button>
      <h1>cachectl</h1>
      {health !== undefined && (
        <output>
          <Mark kind={health === 'healthy' && text !== health ? 'warn' : HEALTH_MARKS[health]} />{' '}
          <strong>{text}</strong>
        </output>
      )}
      {status !== undefined && trouble === undefined && (
        <p class="facts">
          <span>{status.leader === null ? 'no leader' : `${status.leader} leads`}</span>
          <span>epoch {status.epoch}</span>
          <span>feature version {status.featureVersion ?? FIRST_FEATURE_VERSION}</span>
          <span>{count(status.opsPerSecond)} ops/s</span>
        </p>
      )}
      <nav aria-label="Views">
        {Object.entries(VIEWS).map(([name, { title }]) => (
          <a key={name} href={`#${name}`} aria-current={name === view ? 'page' : undefined}>
            {title}
          </a>
        ))}
      </nav>
      {leave !== undefined && (
        <button type="button" onClick={leave}>
          Sign out
        </button>
      )}
      {trouble !== undefined && <TroubleLine {...{ trouble, onRetry }} />}
    </header>
  );
}

function TroubleLine({ trouble, onRetry }: { readonly trouble: Trouble; onRetry(): void }) {
  const { message, nextTryMs } = trouble;
  const [nowMs, setNowMs] = useState(() => performance.now());
  useEffect(() => {
    const timer = window.setInterval(() => setNowMs(performance.now()), 500);
    return () => clearInterval(timer);
  }, []);
  const seconds = Math.max(0, Math.ceil((nextTryMs - nowMs) / 1000));
  return (
    <div class="trouble">
      <Mark kind="bad" />
      <span role="alert">Out of date: {message}.</span>
      <span>{seconds === 0 ? 'Trying again …' : `Retrying in ${seconds} s.`}</span>
      <button type="button" onClick={onRetry}>
        Try now
      </button>
    </div>
  );
}
