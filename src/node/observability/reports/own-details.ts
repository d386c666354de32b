/** The node details, which are reported once per session and on changes. */
import { isDeepStrictEqual } from 'node:util';
import {
  certificateDatesOf,
  FEATURE_VERSION,
  type CertificateDates,
  type NodeDetailsCall,
  type PushTopic,
  type SecurePort,
} from '../../../model/index.ts';

/** Limits on the reported messages about ignored data. */
const IGNORED_FIELDS_MAX = 20;
const FIELD_LENGTH_MAX = 500;

export class OwnDetails {
  #details: Omit<NodeDetailsCall, 'id'>;
  #reported: { readonly details: unknown; readonly connection: number } | undefined;
  /** By topic: the pushed data of a newer release that was ignored. */
  readonly #ignored = new Map<PushTopic, readonly string[]>();

  constructor(secure: SecurePort | undefined) {
    const takes = {
      ...{ takesMapChanges: true, takesAccess: true, takesGuardrails: true },
      takesOneShard: true,
      featureVersion: FEATURE_VERSION,
    };
    this.#details = { ...takes, ...(secure === undefined ? {} : { secure }) };
  }

  add(
    details: Pick<NodeDetailsCall, 'httpPort' | 'savesData' | 'namespace'> | CertificateDates,
  ): void {
    const next = { ...this.#details, ...details };
    if (!isDeepStrictEqual(next, this.#details)) this.#details = next;
  }

  ignoredFieldsOf(topic: PushTopic): readonly string[] {
    return this.#ignored.get(topic) ?? [];
  }

  skipUnknown(topic: PushTopic, fields: readonly string[]): void {
    if (fields.length === 0 && !this.#ignored.has(topic)) return;
    this.#ignored.set(topic, fields);
    const all = [...this.#ignored.values()].flat();
    this.#details = {
      ...this.#details,
      passedOver: all.slice(0, IGNORED_FIELDS_MAX).map((one) => one.slice(0, FIELD_LENGTH_MAX)),
    };
  }

  /**
   * The details to send on this connection, or undefined if they were already sent.
   *
   * @param certificate the current certificate's dates
   */
  due(
    connection: number,
    certificate: CertificateDates | undefined,
  ): Omit<NodeDetailsCall, 'id'> | undefined {
    this.add(certificateDatesOf(certificate));
    const { details, connection: last } = this.#reported ?? {};
    if (details === this.#details && last === connection) return undefined;
    this.#reported = { details: this.#details, connection };
    return this.#details;
  }

  /** Marks the last report as lost, so that it is sent again. */
  lost(): void {
    this.#reported = undefined;
  }
}
