/** RPC handlers for tests, and a recorder of outcomes. */
import { CachectlError } from '../model/index.ts';
import type { RpcHandler, RpcOutcome } from './index.ts';

/** Records each call, and replies with its method and body. */
export class Echo implements RpcHandler {
  calls: Array<{ method: string; body: unknown }> = [];

  onCall(
    _session: unknown,
    method: string,
    body: unknown,
    answer: (outcome: RpcOutcome) => void,
  ): void {
    this.calls.push({ method, body });
    answer({ ok: true, body: { method, body } });
  }
}

/** Redirects every call to `leader()`. */
export const follower = (leader: () => string | null): RpcHandler => ({
  onCall: (_session, _method, _body, answer) => {
    const details = { leader: leader() };
    const error = new CachectlError('ERR_CACHECTL_NOT_LEADER', 'not the leader', { details });
    answer({ ok: false, error });
  },
});

/** The outcomes of calls, in order. */
export class Outcomes {
  readonly all: RpcOutcome[] = [];
  readonly take = (outcome: RpcOutcome): void => void this.all.push(outcome);

  get last(): RpcOutcome | undefined {
    return this.all.at(-1);
  }

  get error(): CachectlError | undefined {
    const { last } = this;
    return last?.ok === false ? last.error : undefined;
  }
}
