import { expect, test } from 'vitest';
import { confirmedSlots } from './slot-map.ts';

const range = (first: number, last: number, port: number) => [
  first,
  last,
  [Buffer.from('127.0.0.1'), port],
];

test("a shard of one slot is kept, and a departed node's slot goes to its owner", async () => {
  const [single, departed, owner] = [1, 2, 3];
  const withDeparted = (slot: number) => [
    range(0, 0, single),
    range(1, slot - 1, owner),
    range(slot, slot, departed),
    range(slot + 1, 16_383, owner),
  ];
  const replies = [withDeparted(100), withDeparted(4199)];
  const confirmed = await confirmedSlots(() => Promise.resolve(replies.shift() ?? []));
  const portsOf = (slot: number) =>
    new Set(
      (confirmed as Array<[number, number, [Buffer, number]]>)
        .filter(([first, last]) => first <= slot && slot <= last)
        .map(([, , [, port]]) => port),
    );
  expect([0, 100, 4199].map(portsOf)).toEqual([single, owner, owner].map((it) => new Set([it])));
});
