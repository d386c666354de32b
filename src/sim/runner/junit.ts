/**
 * Formats campaigns as JUnit XML. There is one test case for each failed seed, each missed coverage
 * point (if points are required) and each compared protection, and one for all passing seeds.
 */
import type { Campaign } from './campaign.ts';
import { NO_DIFFERENCE } from './comparison.ts';

export interface JunitSuite {
  readonly target: string;
  readonly campaign: Campaign;
  readonly seconds: number;
  /** For a run with a protection disabled: what goes wrong without it. */
  readonly differences?: readonly string[] | undefined;
}

export interface JunitCase {
  readonly name: string;
  /** Why it was not run. */
  readonly skipped?: string;
  readonly output?: string;
  readonly failure?: { readonly type: string; readonly message: string };
}

interface Suite {
  readonly target: string;
  readonly seconds: number;
  readonly cases: readonly JunitCase[];
}

/** Control characters and noncharacters, which XML cannot represent. */
// oxlint-disable-next-line eslint/no-control-regex -- matching them is the purpose
const UNPRINTABLE = /[\u0000-\u001F\uFFFE\uFFFF]/g;

export function junit(suites: readonly JunitSuite[], requiresPoints: boolean): string {
  return junitDocument(
    suites.map((suite) => ({ ...suite, cases: casesOf(suite, requiresPoints) })),
  );
}

export function junitDocument(suites: readonly Suite[]): string {
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    '<testsuites>',
    ...suites.flatMap(suiteLines),
    '</testsuites>',
    '',
  ].join('\n');
}

function casesOf({ campaign, differences }: JunitSuite, requiresPoints: boolean): JunitCase[] {
  const { failures, seeds } = campaign;
  if (differences !== undefined) {
    const name = 'the protection makes a difference';
    const failure = { type: 'no difference', message: NO_DIFFERENCE };
    return [differences.length > 0 ? { name } : { name, failure }];
  }
  const missed = requiresPoints ? campaign.missed : [];
  return [
    { name: `${seeds - failures.length} of ${seeds} seeds pass` },
    ...failures.map(({ seed, failure }) => ({
      name: `seed ${seed}`,
      failure: { type: failure?.oracle ?? '', message: failure?.sentence ?? '' },
    })),
    ...missed.map((name) => ({
      name: `reaches ${name}`,
      failure: { type: 'never reached', message: 'no seed reached it' },
    })),
  ];
}

function suiteLines({ target, seconds, cases }: Suite): string[] {
  const failed = cases.filter(({ failure }) => failure !== undefined).length;
  const numbers = `tests="${cases.length}" failures="${failed}" time="${seconds}"`;
  return [
    `  <testsuite name="sim ${escape(target)}" ${numbers}>`,
    ...cases.map(({ name, failure, skipped, output }) => {
      const open = `    <testcase classname="sim.${escape(target)}" name="${escape(name)}"`;
      const inner = [
        failure && `<failure type="${escape(failure.type)}" message="${escape(failure.message)}"/>`,
        skipped && `<skipped message="${escape(skipped)}"/>`,
        output && `<system-out>${escape(output)}</system-out>`,
      ].join('');
      return inner === '' ? `${open}/>` : `${open}>${inner}</testcase>`;
    }),
    '  </testsuite>',
  ];
}

function escape(text: string): string {
  return text
    .replaceAll(UNPRINTABLE, ' ')
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;');
}
