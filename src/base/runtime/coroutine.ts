/**
 * Sequential code over callbacks, as generators that yield at each wait. Promises are avoided
 * because the simulator cannot control their scheduling.
 */
import type { Done, SystemError, Timers } from './index.ts';

/** An asynchronous operation, which calls `resume` once, later. */
type Wait = (resume: () => void) => void;

export type Coroutine<T> = Generator<Wait, T, void>;

/** `const size = yield* waitFor<number>((done) => disk.size(path, done))`. Throws its error. */
export function* waitFor<T = void>(call: (done: Done<T>) => void): Coroutine<T> {
  const answers: T[] = [];
  let failure: SystemError | undefined;
  yield (resume) =>
    call((error, value) => {
      if (error === undefined) answers.push(value);
      else failure = error;
      resume();
    });
  if (failure !== undefined) throw failure;
  return answers[0];
}

/** Runs long work in portions, yielding to the event loop after each. */
export function* inPortions<T>(
  timers: Pick<Timers, 'defer'>,
  work: Generator<void, T, void>,
): Coroutine<T> {
  for (;;) {
    const portion = work.next();
    if (portion.done === true) return portion.value;
    yield (resume) => timers.defer(resume);
  }
}

/** @param done receives the result or the exception. Its own exceptions are not caught. */
export function runCoroutine<T>(
  steps: Coroutine<T>,
  done: (outcome: { readonly value: T } | { readonly thrown: unknown }) => void,
): void {
  const advance = (): void => {
    let result: IteratorResult<Wait, T>;
    try {
      result = steps.next();
    } catch (thrown) {
      done({ thrown });
      return;
    }
    if (result.done === true) done({ value: result.value });
    else result.value(advance);
  };
  advance();
}
