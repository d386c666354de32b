/** A client that creates, shows, updates and deletes tenants through the real admin API. */
import { z } from 'zod';
import {
  asRevision,
  revisionSchema,
  type CachectlError,
  type Revision,
} from '../../../model/index.ts';
import type { RpcOutcome } from '../../../rpc/index.ts';
import type { TenantRequest } from './scenario.ts';
import { SequentialClient, type SequentialClientOptions } from './sequential-client.ts';
import type { TenantInput, TenantOutput } from './tenant-model.ts';

interface Version {
  readonly maxQps: number;
  readonly revision: Revision;
}

const shownAnswer = z.object({
  tenant: z.object({ maxQps: z.int(), revision: revisionSchema }),
});

const QUOTAS_EACH = 1_000_000;
/** The guard for a tenant that was never seen: no tenant has this revision. */
const NEVER = { maxQps: 0, revision: asRevision(0) };

export class TenantClient extends SequentialClient<TenantRequest, TenantInput, TenantOutput> {
  /** Makes its quotas distinct from those of other clients. */
  readonly #number: number;
  /** The last seen version of each tenant. */
  readonly #seen = new Map<string, Version>();
  #writes = 0;

  constructor(number: number, options: SequentialClientOptions<TenantRequest>) {
    super(options);
    this.#number = number;
  }

  protected isRead(input: TenantInput): boolean {
    return input.kind === 'show';
  }

  protected attempt(request: TenantRequest): void {
    const { simulation, timeoutMs } = this.options;
    const { tenant } = request;
    const input = this.#inputOf(request);
    this.begin(tenant, input);
    const { method, body } = this.#callOf(request, input);
    const options = { isIdempotent: this.isRead(input) };
    const done = (outcome: RpcOutcome): void => {
      const output = outcome.ok
        ? this.#done(tenant, input, outcome.body)
        : refusalIn(outcome.error);
      if (output !== undefined) {
        const isStale = output.kind === 'refused' && output.why === 'changed';
        simulation.sometimes(isStale, 'control: a tenant was changed since it was seen');
        this.finish(output);
      } else if (!outcome.ok && outcome.error.details?.['maybeApplied'] === true) {
        simulation.reachable('control: nobody knows whether a tenant was changed');
        this.lose();
      } else {
        this.again(request);
      }
    };
    this.rpc?.call(method, body, timeoutMs, done, options);
  }

  #inputOf({ action, tenant }: TenantRequest): TenantInput {
    const seen = (this.#seen.get(tenant) ?? NEVER).maxQps;
    switch (action) {
      case 'show':
        return { kind: 'show' };
      case 'create':
        return { kind: 'create', maxQps: this.#quota() };
      case 'update':
        return { kind: 'update', maxQps: this.#quota(), seen: undefined };
      case 'update-seen':
        return { kind: 'update', maxQps: this.#quota(), seen };
      case 'delete':
        return { kind: 'delete', seen: undefined };
      case 'delete-seen':
        return { kind: 'delete', seen };
    }
  }

  /** A unique quota. */
  #quota(): number {
    this.#writes += 1;
    return (this.#number + 1) * QUOTAS_EACH + this.#writes;
  }

  #callOf({ tenant }: TenantRequest, input: TenantInput): { method: string; body: object } {
    const isGuarded = 'seen' in input && input.seen !== undefined;
    const { revision } = this.#seen.get(tenant) ?? NEVER;
    const body = {
      name: tenant,
      ...('maxQps' in input ? { maxQps: input.maxQps } : {}),
      ...(isGuarded ? { ifRevision: revision } : {}),
    };
    return { method: `tenant.${input.kind}`, body };
  }

  #done(tenant: string, input: TenantInput, body: unknown): TenantOutput {
    if (input.kind === 'delete') return { kind: 'done' };
    const { maxQps, revision } = shownAnswer.parse(body).tenant;
    this.options.revisions.observed(`a tenant's quota of ${maxQps}`, revision);
    this.#seen.set(tenant, { maxQps, revision });
    return input.kind === 'show' ? { kind: 'shown', maxQps } : { kind: 'done' };
  }
}

/** The refusal that an error stands for; undefined if it says nothing about the tenant. */
function refusalIn({ code, details }: CachectlError): TenantOutput | undefined {
  if (code === 'ERR_CACHECTL_EXISTS') return { kind: 'refused', why: 'exists' };
  if (code === 'ERR_CACHECTL_NOT_FOUND') return { kind: 'refused', why: 'absent' };
  // A conflict with `attempts` comes from contention on other records, not from the guard.
  const isStale = code === 'ERR_CACHECTL_CONFLICT' && details?.['attempts'] === undefined;
  return isStale ? { kind: 'refused', why: 'changed' } : undefined;
}
