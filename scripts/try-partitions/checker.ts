/**
 * Checks a history against the guarantees of docs/durability.md and docs/one-primary.md, and checks that
 * the cluster's reports match what clients saw. Pure.
 */
import {
  acknowledged,
  isIn,
  type HealthSample,
  type History,
  type KeyHistory,
  type Receipt,
  type Write,
} from './history.ts';

/** `status` may say healthy for this long after calls begin to fail. */
const DETECTION_MS = 3000;
/** A client sees an acknowledgement somewhat later than the primary sent it. */
const DELIVERY_MS = 500;

export interface Violation {
  readonly rule:
    | 'unverified'
    | 'lost write'
    | 'stale read'
    | 'double apply'
    | 'loss above receipt'
    | 'false health'
    | 'false alarm';
  readonly detail: string;
}

export function check(history: History): Violation[] {
  return [
    ...history.keys.flatMap((key) =>
      Array.from(checkKey(key, key.isDurable && !history.mayLoseDurableWrites)),
    ),
    ...checkReceipts(history),
    ...checkHealth(history),
  ];
}

export function lostWrites(key: KeyHistory): Write[] {
  if (key.final === undefined) return [];
  const kept = new Set(key.final);
  return acknowledged(key).filter(({ value }) => !kept.has(value));
}

function* checkKey(history: KeyHistory, isGuaranteed: boolean): Generator<Violation> {
  const { key, final, reads } = history;
  const writes = acknowledged(history);
  if (final === undefined)
    yield { rule: 'unverified', detail: `${key} could not be read at the end` };
  else if (writes.length === 0) yield { rule: 'unverified', detail: `${key} took no write` };
  else if (new Set(final).size < final.length)
    yield { rule: 'double apply', detail: `${key} has a value twice` };
  if (!isGuaranteed) return;
  const lost = lostWrites(history);
  if (lost.length > 0) {
    const [{ host, endMs }] = lost;
    yield {
      rule: 'lost write',
      detail: `${key} lost ${lost.length}, the first acknowledged by ${host} at ${endMs} ms`,
    };
  }
  const stale = reads.find(({ startMs, length }) =>
    writes.some(({ endMs, outcome }) => endMs < startMs && Number(outcome) > length),
  );
  if (stale !== undefined) {
    yield {
      rule: 'stale read',
      detail: `${key} lacked an acknowledged write on ${stale.host} at ${stale.startMs} ms`,
    };
  }
}

function checkReceipts({ keys, shards, receipts }: History): Violation[] {
  return shards.flatMap(({ id, ...slots }): Violation[] => {
    const lost = keys.filter((key) => isIn(slots, key)).flatMap(lostWrites);
    const own = receipts.filter(({ shard, kind }) => shard === id && kind === 'failover');
    const excess = lost.length === 0 ? undefined : excessOver(own, lost);
    return excess === undefined
      ? []
      : [{ rule: 'loss above receipt', detail: `shard ${id} lost ${excess}` }];
  });
}

function excessOver(receipts: readonly Receipt[], lost: readonly Write[]): string | undefined {
  if (receipts.length === 0) return `${lost.length} writes without a receipt`;
  if (receipts.some(({ isEmpty }) => isEmpty === true)) return undefined;
  const bound = receipts.reduce((sum, { writesAtRisk }) => sum + (writesAtRisk ?? Infinity), 0);
  if (lost.length > bound) return `${lost.length} writes; its receipts allow ${bound}`;
  // With several receipts, a write cannot be assigned to one window.
  const windowMs = receipts.length === 1 ? (receipts[0].msAtRisk ?? Infinity) : Infinity;
  const times = lost.map(({ endMs }) => endMs);
  const spanMs = Math.max(...times) - Math.min(...times);
  return spanMs > windowMs + DELIVERY_MS
    ? `${spanMs} ms of writes; its receipt allows ${windowMs} ms`
    : undefined;
}

function checkHealth({ keys, health, calmUntilMs }: History): Violation[] {
  const violations: Violation[] = [];
  if (!health.some((sample) => sample.health !== 'unknown')) {
    violations.push({ rule: 'unverified', detail: 'status never answered' });
  }
  for (const sample of health.filter((it) => it.health === 'healthy')) {
    const failing = keys.filter((key) => isFailing(key, sample));
    if (failing.length === 0) continue;
    const detail = `healthy at ${sample.startMs} ms, while ${failing.length} keys such as ${failing[0].key} took no write for 3 s`;
    violations.push({ rule: 'false health', detail });
    break;
  }
  const alarm = health.find(
    (it) => it.endMs < calmUntilMs && it.health !== 'healthy' && it.health !== 'unknown',
  );
  if (alarm !== undefined) {
    violations.push({
      rule: 'false alarm',
      detail: `${alarm.health} at ${alarm.startMs} ms: ${alarm.problems.join('; ')}`,
    });
  }
  return violations;
}

/** Whether a client tried throughout the sample and the detection time before it, without success. */
function isFailing(key: KeyHistory, sample: HealthSample): boolean {
  const fromMs = sample.startMs - DETECTION_MS;
  const isCovered =
    key.writes.some(({ startMs }) => startMs <= fromMs) &&
    key.writes.some(({ endMs }) => endMs >= sample.endMs);
  return (
    isCovered && !acknowledged(key).some(({ endMs }) => endMs >= fromMs && endMs <= sample.endMs)
  );
}
