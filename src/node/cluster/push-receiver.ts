/**
 * Parses the leader's pushes and passes them to the node. Pushes never roll state back: heartbeats
 * carry the versions that the node has, and the leader resends anything newer.
 */
import type { z } from 'zod';
import {
  epochRegression,
  PUSHES,
  readKnown,
  asEpoch,
  asRevision,
  shardMapFault,
  withChanges,
  type Epoch,
  type Push,
  type PushTopic,
  type Revision,
} from '../../model/index.ts';
import type { MetaLinkHandler } from './meta-link-handler.ts';
import type { PushAnswers, ConfirmFences } from './push-answers.ts';
import type { OwnDetails } from '../observability/reports/own-details.ts';

interface ReceivingLink {
  /** Sends an early heartbeat. */
  hasChanges(): void;
  note(level: 'warn' | 'error', message: string): void;
}

export class PushReceiver {
  mapEpoch: Epoch = asEpoch(0);
  /** The last map applied, which is the base for `map-changes`. */
  mapTaken: Push<'map'> | undefined;
  tenantsRevision: Revision = asRevision(0);
  namespaceNext = 0;
  configVersion = '';
  readonly #link: ReceivingLink;
  readonly #handler: MetaLinkHandler;
  readonly #answers: PushAnswers;
  readonly #details: OwnDetails;

  constructor(
    link: ReceivingLink,
    handler: MetaLinkHandler,
    answers: PushAnswers,
    details: OwnDetails,
  ) {
    this.#link = link;
    this.#handler = handler;
    this.#answers = answers;
    this.#details = details;
  }

  /** Two clusters may use the same version for different settings. */
  clusterChanged(): void {
    this.configVersion = 'rejoined';
  }

  take(topic: string, body: unknown): void {
    const handler = this.#handler;
    switch (topic) {
      case 'map':
        this.#parse(topic, PUSHES.map, body, (push) => this.#takeMap(push));
        break;
      case 'map-changes':
        this.#parse(topic, PUSHES[topic], body, (push) => {
          const whole = this.mapTaken && withChanges(this.mapTaken, push);
          if (whole !== undefined) this.#takeMap(whole);
        });
        break;
      case 'tenants':
        this.#parse(topic, PUSHES.tenants, body, (push, ignored) =>
          this.#takeTenants(push, ignored),
        );
        break;
      case 'config':
        this.#parse(topic, PUSHES.config, body, (push) => this.#takeConfig(push));
        break;
      case 'quotas':
        this.#parse(topic, PUSHES.quotas, body, (push) => handler.onQuotas(push));
        break;
      case 'access':
        this.#parse(topic, PUSHES[topic], body, (push) => handler.onAccess?.(push));
        break;
      case 'guardrails':
        this.#parse(topic, PUSHES[topic], body, (push) => handler.onGuardrails?.(push));
        break;
      case 'functions':
        this.#parse(topic, PUSHES[topic], body, (push) => handler.onFunctions?.(push));
        this.#link.hasChanges();
        break;
      case 'secure-ports':
        this.#parse(topic, PUSHES[topic], body, (push) => handler.onSecurePorts?.(push));
        break;
      case 'fence':
        this.#parse(topic, PUSHES.fence, body, (push) => this.#fence(push));
        break;
      case 'seal':
        this.#parse(topic, PUSHES.seal, body, (push) =>
          handler.onSeal(push, this.#answers.to(push.id)),
        );
        break;
      case 'freeze':
        this.#parse(topic, PUSHES.freeze, body, (push) =>
          handler.onFreeze(push, this.#answers.to(push.id)),
        );
        break;
      case 'thaw':
        this.#parse(topic, PUSHES.thaw, body, (push) => handler.onThaw(push));
        break;
      case 'throttle':
        this.#parse(topic, PUSHES.throttle, body, (push) => handler.onThrottle(push));
        break;
      case 'stop':
        this.#parse(topic, PUSHES.stop, body, (push) => handler.onStop?.(push));
        break;
      case 'objectives':
        this.#parse(topic, PUSHES.objectives, body, (push) => handler.onObjectives?.(push));
        break;
      default:
        this.#link.note('warn', `this release does not support pushes of '${topic}'`);
    }
  }

  #takeMap(push: Push<'map'>): void {
    const [known, given] = [this.mapTaken, push].map((it) => it?.witnesses?.version ?? -1);
    if (push.map.epoch < this.mapEpoch || given < known) return;
    const fault = shardMapFault(push.map) ?? epochRegression(this.mapTaken?.map, push.map);
    if (fault !== undefined) {
      this.#link.note('error', `shard map rejected: ${fault}`);
      return;
    }
    this.mapEpoch = push.map.epoch;
    this.mapTaken = push;
    this.#handler.onMap(push);
    if (given > known) this.#link.hasChanges();
  }

  #fence(push: Push<'fence'>): void {
    const confirm: ConfirmFences = (fences) => this.#answers.confirm(fences);
    if (this.#handler.onFence === undefined) confirm(push.fences);
    else this.#handler.onFence(push, confirm);
  }

  #takeTenants(push: Push<'tenants'>, ignored: readonly string[]): void {
    if (push.revision <= this.tenantsRevision) return;
    // A delta was missed. The next heartbeat shows the gap, and the leader resends it.
    if (push.since > this.tenantsRevision) return;
    this.tenantsRevision = push.revision;
    this.namespaceNext = push.namespaceNext;
    const reported = [...push.tenants.map(({ name }) => name), ...push.removedTenants];
    const isLeft = (message: string) =>
      push.since > 0 && !reported.some((name) => message.startsWith(`${name}: `));
    const before = this.#details.ignoredFieldsOf('tenants');
    this.#details.skipUnknown('tenants', [...before.filter(isLeft), ...ignored]);
    this.#handler.onTenants(push);
  }

  #takeConfig(push: Push<'config'>): void {
    if (push.version === this.configVersion) return;
    this.configVersion = push.version;
    this.#handler.onConfig(push);
  }

  #parse<Schema extends z.ZodType>(
    topic: PushTopic,
    schema: Schema,
    body: unknown,
    take: (push: z.output<Schema>, ignored: readonly string[]) => void,
  ): void {
    const parsed = readKnown(schema, body);
    if (parsed.success) {
      const { passedOver: ignored } = parsed;
      for (const message of ignored) {
        this.#link.note('warn', `${topic}: ${message}; a newer release has written it`);
      }
      if (topic !== 'tenants') this.#details.skipUnknown(topic, ignored);
      take(parsed.data, ignored);
    } else this.#link.note('error', `invalid push of ${topic}: ${parsed.error.message}`);
  }
}
