/** How one process loads keys from the origin: its fan-out, its time limit and its load limit. */
import type { ClientRuntime } from '../../../base/runtime/index.ts';
import { LOAD_QUEUE_MAX, LoadLimiter, type LoadLimit } from '../../../sdk/reads/load-limiter.ts';
import type { Group } from './schema.ts';

export type Load<Value> = (key: string) => Promise<Value>;

/** Whether the group models overload. Its warm-up then bypasses the origin, which could collapse. */
export const skipsOriginInWarmUp = ({ loadTimeout, loadsMax, fanOut }: Group): boolean =>
  loadTimeout !== undefined || loadsMax !== undefined || fanOut > 1;

export const loadLimitOf = ({ loadsMax, loadQueueMax }: Group): LoadLimit | undefined =>
  loadsMax === undefined ? undefined : { loadsMax, loadQueueMax: loadQueueMax ?? LOAD_QUEUE_MAX };

/** Sends `fanOut` concurrent requests for each load, which fails if any of them does. */
export function withFanOut<Value>({ fanOut }: Group, request: Load<Value>): Load<Value> {
  if (fanOut === 1) return request;
  return async (key) => {
    const [value] = await Promise.all(Array.from({ length: fanOut }, () => request(key)));
    return value;
  };
}

/**
 * Applies `loadTimeout` and `loadsMax` as `getOrSet` does, for clients that load without it. The
 * origin still executes a load that has timed out.
 */
export function withLoadLimits<Value>(
  group: Group,
  timers: ClientRuntime['timers'],
  load: Load<Value>,
): Load<Value> {
  const { loadTimeout: timeoutMs = Infinity } = group;
  const limit = loadLimitOf(group);
  if (limit === undefined && timeoutMs === Infinity) return load;
  const limiter = limit && new LoadLimiter(timers, limit);
  return (key) =>
    new Promise((resolve, reject) => {
      const controller = new AbortController();
      const timeOut = (): void => {
        const error = new Error(`loading '${key}' took longer than ${timeoutMs} ms`);
        controller.abort(error);
        reject(error);
      };
      const timer = timeoutMs === Infinity ? undefined : timers.after(timeoutMs, timeOut);
      const deadline = { signal: controller.signal, timeoutMs };
      const loading = limiter?.run(`'${key}'`, deadline, () => load(key)) ?? load(key);
      void loading.then(resolve, reject).finally(() => timer?.cancel());
    });
}
