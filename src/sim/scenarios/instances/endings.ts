/** The problems of an instance that does not end when the run does. */
import type { History } from './history.ts';
import { CHECKER, DRIVER } from './hosts.ts';
import type { Instance } from './instance.ts';
import { Program } from './program/program.ts';
import { Problem } from './sandbox/problem.ts';
import type { Sandbox } from './sandbox/sandbox.ts';

/** Longer than the 30 s after which the defaults of common clients notice a dead connection. */
export const RETURN_MS = 45_000;
export const TIMERS_MS = 10_000;

/** @param stoppedUs when it was told to stop */
export function neverSettles(
  instance: Instance | Program,
  history: History,
  stoppedUs: number,
): Problem {
  const { name, timers } = instance.sandbox;
  const holder = instance instanceof Program ? instance.keptAliveBy : timers.leaked;
  const sent = history.exchanges.findLast((one) => one.instance === name);
  const isActive = sent !== undefined && sent.atUs > stoppedUs + RETURN_MS * 500;
  let cause =
    'It has no timer and no command in flight, so it awaits a promise that nothing resolves, or a client that was created outside the function';
  if (holder !== undefined) cause = `It still has ${holder.description}`;
  if (isActive) cause = 'It still sends commands';
  else if (sent !== undefined && sent.reply === undefined) {
    cause = `It still waits for the reply to ${sent.request}`;
  }
  const after = `${RETURN_MS / 1000} s`;
  let what = `${name} never settles: its function has not returned ${after} after \`signal\` was aborted`;
  if (name === CHECKER) what = `\`atEnd\` never settles: it has not returned after ${after}`;
  else if (name === DRIVER) what = what.replace(name, '`drive`');
  else if (instance instanceof Program)
    what = `${name} ignores SIGTERM: it has not exited ${after} later`;
  const problem = new Problem('never-settles', name, `${what}. ${cause}`);
  problem.site = holder?.site ?? {};
  return problem;
}

export function leakedTimer({ name, timers }: Sandbox): Problem | undefined {
  const timer = timers.leaked;
  if (timer === undefined) return undefined;
  const problem = new Problem(
    'leaked-timer',
    name,
    `${name} leaks a timer: ${timer.description} is still pending ${TIMERS_MS / 1000} s ` +
      'after the instances have returned. Clear it, or close its client, when `signal` is aborted',
  );
  problem.site = timer.site;
  return problem;
}
