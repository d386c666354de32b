/** The production shape that the tests in this folder share. */
import { afterAll, afterEach, beforeAll, expect } from 'vitest';
import { startProduction, type ClusterShape } from '../shapes.ts';

export let shape: ClusterShape;

/** Runs the shape for the duration of the calling file. No process may fail in any test. */
export function shareShape(): void {
  beforeAll(async () => {
    shape = await startProduction();
  });
  afterEach(() => expect(shape.failures()).toEqual([]));
  afterAll(async () => shape[Symbol.asyncDispose]());
}
