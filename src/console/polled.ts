/** Polls a path with parameters for one component. `live.ts` polls the fixed, shared paths. */
import { useEffect, useState } from 'preact/hooks';
import type { OperationName, OperationOutput } from '../meta/admin/index.ts';
import { ApiError } from './api.ts';
import { useCluster } from './cluster-context.ts';
import { PollRest } from './poll-rest.ts';

export interface Polled<Answer> {
  /** The latest, which is kept while a poll fails or the path changes. */
  readonly answer?: Answer;
  readonly error?: unknown;
}

/**
 * @param path undefined polls nothing
 * @param version a change of it polls at once
 */
export function usePolled<Name extends OperationName>(
  path: string | undefined,
  everyMs: number,
  version = 0,
): Polled<OperationOutput<Name>> {
  const { api, signOut } = useCluster();
  const [polled, setPolled] = useState<Polled<OperationOutput<Name>>>({});
  useEffect(() => {
    if (path === undefined) return undefined;
    let timer = 0;
    let isCurrent = true;
    const rest = new PollRest();
    const poll = async () => {
      const askedMs = performance.now();
      try {
        const answer = document.hidden ? undefined : await api.ask<Name>('GET', path);
        if (isCurrent && answer !== undefined) setPolled({ answer });
      } catch (error) {
        if (!isCurrent) return;
        if (error instanceof ApiError && error.status === 401) signOut(error.message);
        else setPolled((before) => ({ ...before, error }));
      }
      const restMs = rest.after(performance.now() - askedMs);
      const waitMs = document.hidden ? 1000 : Math.max(everyMs, restMs);
      if (isCurrent) timer = window.setTimeout(() => void poll(), waitMs);
    };
    void poll();
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [api, signOut, path, everyMs, version]);
  return polled;
}
