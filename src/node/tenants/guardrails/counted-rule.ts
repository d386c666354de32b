/** One rule of a namespace on this node, with its violation count and a recent example. */
import {
  formatAddress,
  type GuardrailExample,
  type GuardrailMode,
  type GuardrailName,
  type GuardrailRule,
} from '../../../model/index.ts';
import { excerpt } from '../../../base/runtime/index.ts';
import { keyText } from '../../key-text.ts';
import type { GuardedClient } from './guarded.ts';

/** Examples are rate-limited: thousands of requests a second may violate a rule. */
const EXAMPLE_EVERY_MS = 1000;
const KEY_BYTES_MAX = 64;
const NAME_MAX = 255;

/** The details of a request that violates a rule. */
export interface Violation {
  readonly nowMs: number;
  readonly client: GuardedClient;
  readonly command: string;
  /** Copied if it is kept. */
  readonly key?: Uint8Array | undefined;
  /** The offending value, as text. */
  readonly found?: string | undefined;
}

export class CountedRule<T> {
  readonly name: GuardrailName;
  readonly mode: GuardrailMode;
  readonly value: T;
  count = 0;
  /** An example from the last second that had a violation. */
  example: GuardrailExample | undefined;

  constructor({ name, mode, value }: GuardrailRule<T>) {
    this.name = name;
    this.mode = mode;
    this.value = value;
  }

  /** Counts a violation, and returns whether the request must be refused or changed. */
  violated(describe: () => Violation): boolean {
    this.count++;
    const violation = describe();
    const { nowMs } = violation;
    if (nowMs - (this.example?.atMs ?? -Infinity) >= EXAMPLE_EVERY_MS) {
      this.example = exampleOf(violation);
    }
    return this.mode === 'enforce';
  }
}

/**
 * `session:*` for `session:8f3a`. Key names often hold identifiers, and examples reach logs and
 * viewers. So only a short leading word is kept.
 */
function patternOf(key: string): string {
  return `${/^[a-z][a-z_-]{0,15}:/i.exec(key)?.[0] ?? ''}*`;
}

function exampleOf({ nowMs, client, command, key, found }: Violation): GuardrailExample {
  const name = excerpt(client.labels.name, NAME_MAX);
  return {
    atMs: nowMs,
    client: formatAddress(client.connection.remote),
    command,
    ...(name === '' ? {} : { name }),
    ...(key === undefined ? {} : { key: patternOf(keyText(key.slice(0, KEY_BYTES_MAX))) }),
    ...(found === undefined ? {} : { found }),
  };
}
