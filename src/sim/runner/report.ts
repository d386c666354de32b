/** Formats a failure: the violated invariant, the events before it, and how to replay it. */
import type { RunResult } from './run.ts';
import type { Scenario } from './scenario.ts';
import type { Transition } from '../kernel/simulation.ts';

export interface ReportOptions {
  /** The command that replays the run. */
  readonly replay: string;
  /** Number of recent transitions to show; 0 omits them. */
  readonly transitions?: number;
  /** Terminal width in columns. */
  readonly room?: number;
}

const TRANSITIONS_DEFAULT = 20;
const COLUMN_WIDTH_MAX = 34;
const COLUMN_WIDTH_MIN = 8;
const LINE_WIDTH = 120;
const TIME_WIDTH = 11;

/** @returns lines without a newline at the end; the run must have failed */
export function reportFailure(
  scenario: Scenario,
  result: RunResult,
  { replay, transitions = TRANSITIONS_DEFAULT, room = LINE_WIDTH }: ReportOptions,
): string {
  const { failure } = result;
  if (failure === undefined) throw new Error('the run has not failed');
  const faults = scenario.faults.length;
  const lines = [
    `oracle    ${failure.oracle}`,
    `violated  ${failure.sentence}`,
    `when      ${milliseconds(failure.timeUs)} ms of virtual time, after ${result.steps} events`,
    `scenario  ${scenario.world}, seed ${scenario.seed}: ${scenario.peers.length} peers, ` +
      `${scenario.operations.length} operations, ${faults} faults`,
    `trace     ${result.traceHash}`,
    '',
  ];
  if (transitions > 0) {
    const names = scenario.peers.map(({ name }) => name);
    lines.push(...columns(names, result.transitions.slice(-transitions), room), '');
  }
  if (failure.stack !== undefined) lines.push(failure.stack, '');
  lines.push(`replay    ${replay}`);
  return lines.join('\n');
}

/**
 * One column per peer; global events span all columns. If the terminal is too narrow, each line
 * names its peer instead.
 */
export function columns(
  names: readonly string[],
  transitions: readonly Transition[],
  room = LINE_WIDTH,
): string[] {
  const share = Math.floor((room - TIME_WIDTH) / Math.max(1, names.length)) - 3;
  if (share < COLUMN_WIDTH_MIN) return list(transitions, room);
  const width = Math.min(COLUMN_WIDTH_MAX, share);
  const row = (time: string, cells: readonly string[]): string =>
    [time.padStart(TIME_WIDTH), ...cells.map((cell) => cell.padEnd(width))].join(' │ ').trimEnd();
  const rule = '─'.repeat(TIME_WIDTH + 1) + `┼${'─'.repeat(width + 2)}`.repeat(names.length);
  const lines = [row('ms', names), rule];
  for (const { timeUs, process, words } of transitions) {
    const time = milliseconds(timeUs);
    const column = process === undefined ? -1 : names.indexOf(process);
    if (column === -1) {
      const who = process === undefined ? '' : `${process}: `;
      lines.push(`${time.padStart(TIME_WIDTH)} ╪ ${who}${words}`);
      continue;
    }
    wrap(words, width).forEach((part, i) => {
      const cells = names.map((_, j) => (j === column ? part : ''));
      lines.push(row(i === 0 ? time : '', cells));
    });
  }
  return lines;
}

function list(transitions: readonly Transition[], room: number): string[] {
  const who = Math.max(0, ...transitions.map(({ process = '' }) => process.length));
  return transitions.flatMap(({ timeUs, process = '', words }) => {
    const head = `${milliseconds(timeUs).padStart(TIME_WIDTH)}  ${process.padEnd(who)}  `;
    const parts = wrap(words, Math.max(COLUMN_WIDTH_MIN, room - head.length));
    return parts.map((part, i) => (i === 0 ? head : ' '.repeat(head.length)) + part);
  });
}

function milliseconds(timeUs: number): string {
  const whole = Math.floor(timeUs / 1000);
  return `${whole}.${String(timeUs % 1000).padStart(3, '0')}`;
}

function wrap(message: string, width: number): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of message.split(' ')) {
    if (line !== '' && line.length + 1 + word.length > width) {
      lines.push(line);
      line = '';
    }
    line = line === '' ? word : `${line} ${word}`;
    while (line.length > width) {
      lines.push(line.slice(0, width));
      line = line.slice(width);
    }
  }
  return [...lines, line];
}
