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
const PASSED_OVER_MAX = 20;
const WORDS_LENGTH_MAX = 500;

export class OwnDetails {
  #details: Omit<NodeDetailsCall, 'id'>;
  #told: { readonly details: unknown; readonly connection: number } | undefined;
  /** By topic: the pushed data of a newer release that was ignored. */
  readonly #passedOver = new Map<PushTopic, readonly string[]>();

  constructor(secure: SecurePort | undefined) {
    const takes = {
      ...{ takesMapChanges: true, takesAccess: true, takesGuardrails: true },
      takesOneShard: true,
      featureVersion: FEATURE_VERSION,
    };
    this.#details = { ...takes, ...(secure === undefined ? {} : { secure }) };
  }

  add(details: Pick<NodeDetailsCall, 'httpPort' | 'savesData'> | CertificateDates): void {
    const next = { ...this.#details, ...details };
    if (!isDeepStrictEqual(next, this.#details)) this.#details = next;
  }

  passedOverOf(topic: PushTopic): readonly string[] {
    return this.#passedOver.get(topic) ?? [];
  }

  passOver(topic: PushTopic, words: readonly string[]): void {
    if (words.length === 0 && !this.#passedOver.has(topic)) return;
    this.#passedOver.set(topic, words);
    const all = [...this.#passedOver.values()].flat();
    this.#details = {
      ...this.#details,
      passedOver: all.slice(0, PASSED_OVER_MAX).map((one) => one.slice(0, WORDS_LENGTH_MAX)),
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
    const { details, connection: last } = this.#told ?? {};
    if (details === this.#details && last === connection) return undefined;
    this.#told = { details: this.#details, connection };
    return this.#details;
  }

  /** Marks the last report as lost, so that it is sent again. */
  lost(): void {
    this.#told = undefined;
  }
}
