import { expect, test } from 'vitest';
import { nodeIdOfName } from '../../model/index.ts';
import { ObjectiveSync } from './objective-sync.ts';

const [NEW, OLD] = ['new', 'old'].map(nodeIdOfName);

/** Syncs four times a second. Only the new node reports its state, once a second. */
function tellFor(seconds: number, sync: ObjectiveSync, wanted: string, from = 0) {
  const reported = { new: 0, old: 0 };
  let knows = '';
  for (let quarter = 0; quarter < seconds * 4; quarter++) {
    const nowUs = (from * 4 + quarter) * 250_000;
    if (quarter % 4 === 0 && knows !== '') sync.heard(NEW, knows === wanted, nowUs);
    for (const id of sync.due(new Set([NEW, OLD]), wanted, nowUs)) {
      if (id === NEW) knows = wanted;
      reported[id === NEW ? 'new' : 'old']++;
    }
  }
  return reported;
}

test('a node that reports is synced once, and a silent one is retried with backoff', () => {
  const sync = new ObjectiveSync();
  expect(tellFor(60, sync, 'shop')).toEqual({ new: 1, old: 4 });
  expect(tellFor(3600, sync, 'shop blog', 60).old).toBeLessThan(20);
});

test('with no objectives, only a node that still reports is synced', () => {
  const sync = new ObjectiveSync();
  expect(tellFor(60, sync, '')).toEqual({ new: 0, old: 0 });
  sync.heard(NEW, false, 60_000_000);
  expect(sync.due(new Set([NEW, OLD]), '', 60_000_000)).toEqual([NEW]);
});

test('a node that has lost its objectives is synced again', () => {
  const sync = new ObjectiveSync();
  const due = (nowUs: number) => sync.due(new Set([NEW]), 'shop', nowUs);
  expect(due(0)).toEqual([NEW]);
  sync.heard(NEW, true, 1_000_000);
  expect(due(3_000_000)).toEqual([]);
  // It has restarted, and no longer reports.
  expect(due(7_000_000)).toEqual([NEW]);
});
