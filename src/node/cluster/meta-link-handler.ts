/** The callbacks from `MetaLink` to its node. */
import type { Epoch, HeartbeatAnswer, Push, SavedShards } from '../../model/index.ts';
import type { NodeReport } from '../observability/reports/node-report.ts';
import type { ConfirmFences, ReportPositions } from './push-answers.ts';

/** Outdated maps, tenants and configs are filtered out before they reach the handler. */
export interface MetaLinkHandler {
  report(): NodeReport;
  /** The lease was acquired for the first time, or renewed after it had expired. */
  onLeased(): void;
  /** With each heartbeat reply. */
  onBusyNodes?(busy: HeartbeatAnswer['busy']): void;
  /** See `RpcClientOptions`. */
  onTlsWrite?(): void;
  /** See `hasReported`. */
  onReported?(): void;
  /** A newer map, or the same with other nodes. */
  onMap(push: Push<'map'>): void;
  /** A full set of tenants, or a delta that follows the previous push without a gap. */
  onTenants(push: Push<'tenants'>): void;
  onConfig(push: Push<'config'>): void;
  onQuotas(push: Push<'quotas'>): void;
  onAccess?(push: Push<'access'>): void;
  onGuardrails?(push: Push<'guardrails'>): void;
  onFunctions?(push: Push<'functions'>): void;
  onSecurePorts?(push: Push<'secure-ports'>): void;
  /** The leader is late or gone: it is time to ask the witnesses for a lease of this length. */
  onLeaderLate?(leaseMs: number): void;
  /** The node now belongs to a restored cluster. Maps below this epoch are of the old one. */
  onRejoined?(firstEpoch: Epoch): void;
  /** If absent, the node gives no promises, so fences are confirmed immediately. */
  onFence?(push: Push<'fence'>, confirm: ConfirmFences): void;
  /** What a warm restart offers with the registration. */
  saved?(): SavedShards | undefined;
  onStop?(push: Push<'stop'>): void;
  onSeal(push: Push<'seal'>, answer: ReportPositions): void;
  onFreeze(push: Push<'freeze'>, answer: ReportPositions): void;
  onThaw(push: Push<'thaw'>): void;
  onThrottle(push: Push<'throttle'>): void;
  /** If absent, the node does not measure objectives. */
  onObjectives?(push: Push<'objectives'>): void;
}
