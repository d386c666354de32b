/** The steps of one seed: those that the scenario lists, and those that are drawn. */
import type { Raw } from '../scenario-source.ts';
import type { Step } from '../service/schema.ts';
import { step } from '../service/steps/index.ts';
import { subjectOf } from '../service/topology.ts';

/** The victim of an aimed step, until the step runs. */
export const AIMED = '@aimed';

export interface TimelineStep {
  /** Its position in the whole timeline, which keys its random draws. */
  readonly index: number;
  /** As a user writes it. */
  readonly raw: Raw;
  readonly parsed: Step;
  /** Set if it is to hit a node or proxy that is in use: the one to hit if none is. */
  readonly aimed?: string;
}

const withSubject = <Fields extends object>(fields: Fields, who: string): Fields => ({
  ...fields,
  ['between' in fields ? 'between' : 'who']: who,
});

export function timelineStep(index: number, raw: Raw, isAimed = false): TimelineStep {
  const parsed = step.parse(raw);
  if (!isAimed) return { index, raw, parsed };
  return { index, raw, parsed: withSubject(parsed, AIMED), aimed: subjectOf(parsed)[0] };
}

/** An aimed step with the victim that a run has given it, so that reruns and reports have the same. */
export function resolved(
  { index, raw, aimed, parsed }: TimelineStep,
  aims: ReadonlyMap<number, string>,
): TimelineStep {
  if (aimed === undefined) return { index, raw, parsed };
  return timelineStep(index, withSubject(raw, aims.get(index) ?? aimed));
}
