import { expect, test } from 'vitest';
import { nodeIdOfName } from '../../model/index.ts';
import { Asking } from './asking.ts';

const [NEW, OLD] = ['new', 'old'].map(nodeIdOfName);

/** Four times a second, what is wanted; and every second the new node says what it knows. */
function tellFor(seconds: number, asking: Asking, wanted: string, from = 0) {
  const told = { new: 0, old: 0 };
  let knows = '';
  for (let quarter = 0; quarter < seconds * 4; quarter++) {
    const nowUs = (from * 4 + quarter) * 250_000;
    if (quarter % 4 === 0 && knows !== '') asking.heard(NEW, knows === wanted, nowUs);
    for (const id of asking.due(new Set([NEW, OLD]), wanted, nowUs)) {
      if (id === NEW) knows = wanted;
      told[id === NEW ? 'new' : 'old']++;
    }
  }
  return told;
}

test('who reports is told once, and who never does more and more seldom', () => {
  const asking = new Asking();
  expect(tellFor(60, asking, 'shop')).toEqual({ new: 1, old: 4 });
  expect(tellFor(3600, asking, 'shop blog', 60).old).toBeLessThan(20);
});

test('nobody is told of nothing, but who still reports', () => {
  const asking = new Asking();
  expect(tellFor(60, asking, '')).toEqual({ new: 0, old: 0 });
  asking.heard(NEW, false, 60_000_000);
  expect(asking.due(new Set([NEW, OLD]), '', 60_000_000)).toEqual([NEW]);
});

test('a node that has lost what it knew is told again', () => {
  const asking = new Asking();
  const due = (nowUs: number) => asking.due(new Set([NEW]), 'shop', nowUs);
  expect(due(0)).toEqual([NEW]);
  asking.heard(NEW, true, 1_000_000);
  expect(due(3_000_000)).toEqual([]);
  // It was started anew, and is silent.
  expect(due(7_000_000)).toEqual([NEW]);
});
