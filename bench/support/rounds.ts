/** Rounds in which all servers get the same number of requests, and none ends too soon. */
import { median } from '../../src/tools/load/index.ts';

/** The shortest round whose figures are published: shorter ones differ widely between runs. */
export const ROUND_SECONDS = 3;
/** Rounds are sized this much too long, so that few have to be repeated. */
const MARGIN = 1.15;

export interface RoundPlan {
  readonly rounds: number;
  /** The least duration of a round, on each server. */
  readonly seconds: number;
  /** The expected rate of the fastest server. */
  readonly perSecond: number;
}

/**
 * Repeats a round with more requests if it was too short on any server.
 *
 * @param play runs one round, and returns a sample for each server
 * @returns the samples by server and round
 */
export async function inRounds<Sample extends { readonly seconds: number }>(
  { rounds, seconds, perSecond }: RoundPlan,
  play: (requests: number, round: number) => Promise<readonly Sample[]>,
): Promise<Sample[][]> {
  const played: Array<readonly Sample[]> = [];
  let requests = Math.ceil(MARGIN * seconds * perSecond);
  while (played.length < rounds) {
    const samples = await play(requests, played.length);
    const shortest = Math.min(...samples.map((sample) => sample.seconds));
    if (shortest >= seconds) played.push(samples);
    else requests = Math.ceil((MARGIN * requests * seconds) / shortest);
  }
  return played[0].map((_, server) => played.map((samples) => samples[server]));
}

const numberText = (value: number, digits: number): string =>
  value.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits });

/** The lowest and the highest value, in parentheses. */
export function rangeText(values: readonly number[], digits = 2): string {
  const [lowest, highest] = [Math.min(...values), Math.max(...values)];
  return `(${numberText(lowest, digits)} to ${numberText(highest, digits)})`;
}

/** The median, followed by the range. */
export function spreadText(values: readonly number[], digits = 2): string {
  return `${numberText(median(values), digits)} ${rangeText(values, digits)}`;
}
