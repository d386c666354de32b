/** Compares the runs of a scenario with and without a protection. */
import type { Campaign, Expected } from './campaign.ts';

/** The text shown if disabling the protection changes nothing. */
export const NO_DIFFERENCE = 'makes no difference';

/** @returns the failures that occur only without the protection; empty if there are none */
export function differences(whole: Campaign, without: Campaign): string[] {
  const keyOf = ({ phase, text }: Expected): string => `${phase} ${text}`;
  const isHeld = ({ held, runs }: Expected): boolean => held === runs;
  const held = new Set(whole.expected.filter(isHeld).map(keyOf));
  const known = new Set(whole.failures.map(({ failure }) => failure?.oracle));
  const violated = new Map(
    without.failures.map(({ failure }) => [failure?.oracle, failure?.sentence ?? '']),
  );
  violated.delete('expectation');
  return [
    ...[...violated].flatMap(([oracle, sentence]) => (known.has(oracle) ? [] : [sentence])),
    ...without.expected
      .filter((each) => !isHeld(each) && held.has(keyOf(each)))
      .map(({ phase, text }) => `not ${text} (${phase})`),
  ];
}
