import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Queue } from './queue.ts';

test('a queue behaves like an array', () => {
  const step = fc.oneof(fc.record({ push: fc.integer({ min: 1, max: 40 }) }), fc.constant('take'));
  fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const queue = new Queue<number>();
      const model: number[] = [];
      let next = 0;
      for (const each of steps) {
        if (typeof each === 'string') {
          expect(queue.take()).toBe(model.shift());
        } else {
          for (let left = each.push; left > 0; left--) {
            queue.push(next);
            model.push(next++);
          }
        }
        expect(queue.length).toBe(model.length);
        const places = [0, model.length >> 1, model.length - 1, model.length];
        for (const place of places.filter((index) => index >= 0)) {
          expect(queue.at(place)).toBe(model[place]);
        }
      }
      const visited: number[] = [];
      queue.forEach((item) => visited.push(item));
      expect(visited).toEqual(model);
      expect(queue.takeAll()).toEqual(model);
      expect(queue.length).toBe(0);
    }),
  );
});
