/** Records unexpected data loss on nodes, per kind and tenant. */
import {
  LOSS_OVER_MS,
  METADATA_KEYS,
  type LossesCall,
  type LossRecord,
  type NodeId,
  describeLoss,
} from '../../model/index.ts';
import type { Fleet } from '../fleet/index.ts';
import { ConditionLoop, type Condition } from './condition-loop.ts';

const KEPT_MS = 24 * 3_600_000;
/** Evictions are unexpected while a tenant uses less than this fraction of its quota. */
const NEARLY = 0.9;

type Loss = Pick<LossRecord, 'tenant' | 'kind'>;

const LOSSES: Condition<Loss, LossRecord> = {
  updatedMs: 60_000,
  recordsIn: (state) => state.losses,
  isRelevant: ({ tenant, kind }, fleet) =>
    fleet.state.tenants.has(tenant) && !(kind === 'share' && isFull(fleet, tenant)),
  continues: ({ lastMs }, wallMs) => wallMs - lastMs < LOSS_OVER_MS,
  isExpired: ({ lastMs, tenant }, wallMs, { tenants }) =>
    wallMs - lastMs >= KEPT_MS || !tenants.has(tenant),
  recordOf: (loss, { lastMs, ...tally }) => ({ ...loss, lastMs, ...tally }),
  eventOf: (loss) => ({
    operation: `loss.${loss.kind}`,
    subject: `tenant ${loss.tenant}`,
    message: describeLoss(loss),
  }),
};

export class LossLoop extends ConditionLoop<Loss, LossRecord> {
  readonly name = 'losses';

  constructor() {
    super(LOSSES);
  }

  take({ id, losses }: LossesCall): void {
    for (const { tenant, crowdedOut, overShare, messages } of losses) {
      this.#add(id, { tenant, kind: 'memory' }, crowdedOut);
      this.#add(id, { tenant, kind: 'share' }, overShare);
      this.#add(id, { tenant, kind: 'messages' }, messages);
    }
  }

  #add(node: NodeId, loss: Loss, count: number): void {
    if (count !== 0) this.add(METADATA_KEYS.loss(loss.tenant, loss.kind), loss, count, node);
  }
}

/** Whether the tenant is at its memory quota, so that evictions are expected. */
function isFull({ state, leaseholders }: Fleet, tenant: string): boolean {
  const limit = state.tenants.get(tenant)?.maxMemoryBytes;
  let bytes = 0;
  for (const { heartbeat } of leaseholders) {
    bytes += heartbeat?.tenants.find((one) => one.tenant === tenant)?.bytes ?? 0;
  }
  return limit === undefined || bytes >= NEARLY * limit;
}
