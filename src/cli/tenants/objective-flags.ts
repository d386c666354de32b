/** Objectives of a tenant, as flags. */
import { Flags } from '@oclif/core';
import { CachectlError } from '../../model/errors.ts';
import { LATENCY_BOUNDS_MS } from '../../model/latency-bounds.ts';
import { formatDuration, formatShare, parseShare, SHARE_FORM } from '../../model/quantities.ts';
import type { ObjectiveView, OperationInput } from '../../meta/admin/index.ts';
import { durationFlag, limitFlag } from '../input/flags.ts';
import type { Kind } from '../input/kinds.ts';

const DAY_MS = 86_400_000;
const THRESHOLDS = new Map(LATENCY_BOUNDS_MS.map((ms) => [formatDuration(ms), ms]));

const share: Kind<number> = {
  label: '<share>',
  form: SHARE_FORM,
  parse: parseShare,
  format: formatShare,
};

export const objectiveFlags = {
  availability: limitFlag(share)({ summary: 'Target percentage of operations that succeed.' }),
  latency: limitFlag(share)({
    summary: 'Target percentage of GET and SET that complete within --within.',
  }),
  within: Flags.option({
    options: [...THRESHOLDS.keys()],
    summary: 'Latency threshold for GET and SET.',
  })(),
  'hit-rate': limitFlag(share)({ summary: 'Target percentage of reads that hit.' }),
  period: durationFlag({ min: DAY_MS, max: 90 * DAY_MS })({
    summary: 'Period of the error budget. Default: 30d.',
  }),
};

interface Given {
  readonly availability?: number | null | undefined;
  readonly latency?: number | null | undefined;
  readonly 'hit-rate'?: number | null | undefined;
  readonly within?: string | undefined;
  readonly period?: number | undefined;
}

type Objectives = OperationInput<'objective.set'>['objectives'];

/**
 * A tenant's objectives after the flags are applied.
 *
 * @throws {CachectlError} `ERR_CACHECTL_USAGE` if nothing is set, or a required flag is missing
 */
export function objectivesAfter(before: readonly ObjectiveView[], given: Given): Objectives {
  const { period } = given;
  const within = given.within === undefined ? undefined : THRESHOLDS.get(given.within);
  const isForAll = ['availability', 'latency', 'hit-rate'].every((kind) => !(kind in given));
  const hint = 'See: cachectl slo set --help';
  if (isForAll && period === undefined && within === undefined) {
    throw new CachectlError('ERR_CACHECTL_USAGE', 'nothing to set', { hint });
  }
  const objectives = (['availability', 'latency', 'hit-rate'] as const).flatMap((kind) => {
    const old = before.find((objective) => objective.kind === kind);
    const target = given[kind] === undefined ? old?.target : given[kind];
    if (target === undefined || target === null) return [];
    const isMeant = isForAll || given[kind] !== undefined;
    const periodMs = (isMeant ? period : undefined) ?? old?.periodMs;
    const thresholdMs = kind === 'latency' ? (within ?? old?.thresholdMs) : undefined;
    if (kind === 'latency' && thresholdMs === undefined) {
      throw new CachectlError('ERR_CACHECTL_USAGE', '--latency requires --within', { hint });
    }
    return [
      {
        kind,
        target,
        ...(thresholdMs === undefined ? {} : { thresholdMs }),
        ...(periodMs === undefined ? {} : { periodMs }),
      },
    ];
  });
  if (within !== undefined && !objectives.some(({ kind }) => kind === 'latency')) {
    throw new CachectlError('ERR_CACHECTL_USAGE', '--within requires --latency', { hint });
  }
  return objectives;
}
