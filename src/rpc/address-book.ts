/**
 * The addresses that a client tries: first those that the servers last announced, then the
 * configured ones. A round tries each once, from a random start so that clients spread out.
 */
import type { Address, Runtime } from '../base/runtime/index.ts';

export class AddressBook {
  readonly #random: Runtime['random'];
  readonly #given: readonly Address[];
  readonly #isAvoided: (address: Address) => boolean;
  #learned: readonly Address[] = [];
  /** Addresses that this round has not tried. */
  #left: Address[] = [];

  /**
   * @param given at least one
   * @param isAvoided such addresses are skipped, unless there are no others
   */
  constructor(
    random: Runtime['random'],
    given: readonly Address[],
    isAvoided: (address: Address) => boolean,
  ) {
    this.#isAvoided = isAvoided;
    this.#random = random;
    this.#given = given;
  }

  /** The addresses that the servers last announced. */
  get learned(): readonly Address[] {
    return this.#learned;
  }

  /** The announced addresses, or the configured ones if there are none. */
  get present(): readonly Address[] {
    return this.#learned.length === 0 ? this.#given : this.#learned;
  }

  /** Whether the round is over, or none has begun. */
  get isRoundOver(): boolean {
    return this.#left.every(this.#isAvoided);
  }

  /** An empty list is ignored. */
  learn(addresses: readonly Address[]): void {
    if (addresses.length === 0 || areSame(addresses, this.#learned)) return;
    this.#learned = addresses;
    this.#left = [];
  }

  /** @param lost the server that was just lost, which is tried last within its list */
  beginRound(lost?: Address): void {
    const isElsewhere = (one: Address): boolean =>
      !this.#learned.some((other) => isSame(one, other));
    const parts = [this.#learned, this.#given.filter(isElsewhere)];
    this.#left = parts.flatMap((part) => {
      const turned = this.#turned(part);
      const isLost = (one: Address): boolean => lost !== undefined && isSame(one, lost);
      return [...turned.filter((one) => !isLost(one)), ...turned.filter(isLost)];
    });
  }

  /** The next address, starting a new round if necessary. */
  next(): Address {
    if (this.isRoundOver) this.beginRound();
    const index = this.#left.findIndex((address) => !this.#isAvoided(address));
    return this.#left.splice(Math.max(0, index), 1)[0];
  }

  #turned(addresses: readonly Address[]): Address[] {
    if (addresses.length === 0) return [];
    const first = this.#random.uint32() % addresses.length;
    return [...addresses.slice(first), ...addresses.slice(0, first)];
  }
}

const isSame = (one: Address, other: Address): boolean =>
  one.host === other.host && one.port === other.port;

function areSame(some: readonly Address[], others: readonly Address[]): boolean {
  return some.length === others.length && some.every((one, index) => isSame(one, others[index]));
}
