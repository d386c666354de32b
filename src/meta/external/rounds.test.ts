import { expect, test } from 'vitest';
import { CALM_NETWORK, Simulation } from '../../sim/index.ts';
import { Rounds } from './rounds.ts';

test('a request made during a round is answered by the next round', () => {
  const { queue } = new Simulation({ seed: 1, network: CALM_NETWORK });
  const runtime = {
    clock: { monotonicUs: () => queue.nowUs, wallUs: () => queue.nowUs },
    timers: { after: () => ({ cancel: () => undefined }), defer: () => undefined },
  };
  const answers: Array<(round: number) => void> = [];
  const rounds = new Rounds<number>(runtime, 0, (done) => answers.push(done));
  const heard: Array<readonly [string, number]> = [];
  const ask = (name: string): void => rounds.ask((round) => heard.push([name, round]));
  ask('first');
  ask('during the first');
  ask('during the first, too');
  answers[0](1);
  ask('during the second');
  answers[1](2);
  answers[2](3);
  expect(heard).toEqual([
    ['first', 1],
    ['during the first', 2],
    ['during the first, too', 2],
    ['during the second', 3],
  ]);
});
