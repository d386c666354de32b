/** A client's databases, as the commands of its transaction so far will have arranged them. */
import type { Domain } from '../../engine/index.ts';
import { parseInteger } from '../request/numbers.ts';
import type { Call } from './call.ts';
import type { Databases } from './numbered-databases.ts';

export interface QueuedDatabasesHost {
  readonly databases: Pick<Databases, 'find'>;
  /** Undefined: the node is standalone. */
  readonly cluster: unknown;
}

export class QueuedDatabases {
  readonly #call: Call;
  readonly #node: QueuedDatabasesHost;
  readonly #swapped = new Map<number, Domain>();

  constructor(call: Call, node: QueuedDatabasesHost) {
    this.#call = call;
    this.#node = node;
  }

  /** The one whose number is in an argument; undefined if the command will fail. */
  at(index: number): Domain | undefined {
    const number = this.#numberAt(index);
    if (Number.isNaN(number)) return undefined;
    const domain =
      this.#swapped.get(number) ?? this.#node.databases.find(this.#call.session, number);
    return typeof domain === 'string' ? undefined : domain;
  }

  /** Follows the `SWAPDB` that is in the call. */
  swap(): void {
    const call = this.#call;
    const [one, other] = [this.at(1), this.at(2)];
    if (this.#node.cluster !== undefined || one === undefined || other === undefined) return;
    this.#swapped.set(this.#numberAt(1), other).set(this.#numberAt(2), one);
    if (call.domain === one) call.domain = other;
    else if (call.domain === other) call.domain = one;
  }

  #numberAt(index: number): number {
    const { bytes, starts, ends } = this.#call;
    return parseInteger(bytes, starts[index], ends[index]);
  }
}
