/** Creates the cluster: its settings, and the default tenant for unauthenticated clients. */
import {
  DEFAULT_NAMESPACE,
  DEFAULT_TENANT,
  FEATURE_VERSION,
  METADATA_KEYS,
  storedSettings,
  tenantSettingsSchema,
  type ClusterSettings,
  type Namespace,
  type Tenant,
} from '../../../model/index.ts';
import {
  Change,
  type ControllerLoop,
  type LoopStep,
  type LoopTime,
  NO_STEP,
} from '../../change/index.ts';
import type { Fleet } from '../../fleet/index.ts';

export interface NewCluster extends Pick<ClusterSettings, 'id' | 'shardCount' | 'replicas'> {
  /** Default: the newest. */
  readonly featureVersion?: number | undefined;
  /** Eviction policy of the tenant `default`. */
  readonly policy?: Tenant['policy'] | undefined;
  /** Whether nodes serve only local clients while the tenant `default` has no secret. */
  readonly isGuarded?: boolean | undefined;
}

export class BootstrapLoop implements ControllerLoop {
  readonly name = 'bootstrap';
  readonly #cluster: NewCluster;

  constructor(cluster: NewCluster) {
    this.#cluster = cluster;
  }

  step({ state }: Fleet, { wallMs: createdAtMs }: LoopTime): LoopStep {
    if (state.settings !== undefined) return NO_STEP;
    const { policy, isGuarded, featureVersion = FEATURE_VERSION, ...cluster } = this.#cluster;
    const settings: ClusterSettings = { ...cluster, createdAtMs, featureVersion };
    const tenant: Tenant = {
      ...tenantSettingsSchema.parse({ replicas: settings.replicas, policy }),
      name: DEFAULT_TENANT,
      number: 0,
      createdAtMs,
    };
    const namespace: Namespace = {
      tenant: DEFAULT_TENANT,
      name: DEFAULT_NAMESPACE,
      number: 0,
      createdAtMs,
    };
    const message = `${settings.shardCount} shards, ${settings.replicas} ${settings.replicas === 1 ? 'replica' : 'replicas'} each`;
    const change = new Change(state, createdAtMs);
    change.dependsOn(METADATA_KEYS.settings);
    change.put(METADATA_KEYS.settings, storedSettings(settings));
    if (isGuarded === true) change.put(METADATA_KEYS.guard, { createdAtMs });
    change.put(METADATA_KEYS.tenant(DEFAULT_TENANT), tenant);
    change.put(METADATA_KEYS.namespace(DEFAULT_TENANT, DEFAULT_NAMESPACE), namespace);
    change.event({
      operation: 'cluster.create',
      subject: `cluster ${settings.id}`,
      message,
    });
    return { commit: change };
  }
}
