/**
 * What a request does without any guard: its outcome on a separate standalone node, which the
 * differential tests compare with Redis. It decides which requests a guard has to stop.
 */
import type { WireClient } from '../harness/wire-client.ts';
import { describeData, load } from './deployment.ts';
import { KEYS, NO_PADDING, type Example } from './examples.ts';
import { ask, type Form } from './ways.ts';

export const LONG_KEY = `${KEYS[0]}:${'k'.repeat(200)}`;
export const ALL_KEYS = [...KEYS, LONG_KEY];

export interface Outcome {
  readonly reply: string;
  readonly data: string;
}

export class Reference {
  readonly #client: WireClient;
  readonly #known = new Map<string, Outcome>();

  constructor(client: WireClient) {
    this.#client = client;
  }

  async outcome(form: Form, words: readonly string[], padding = NO_PADDING): Promise<Outcome> {
    const name = JSON.stringify([form, words, padding]);
    const known = this.#known.get(name);
    if (known !== undefined) return known;
    await this.#client.ask('FLUSHALL');
    await load(this.#client, padding);
    const reply = await ask(this.#client, form, words);
    const outcome = { reply, data: await describeData(this.#client, ALL_KEYS) };
    this.#known.set(name, outcome);
    return outcome;
  }

  /** Whether the request changes data. */
  async changes(words: readonly string[]): Promise<boolean> {
    const before = await this.outcome('plain', ['PING']);
    return (await this.outcome('multi', words)).data !== before.data;
  }
}

/** Removes the parts that depend on time, randomness or the server. */
export function comparable({ command }: Example, { reply, data }: Outcome): Outcome {
  const { fullName, spec } = command;
  const varies =
    spec.tips?.some((tip) => tip.startsWith('nondeterministic_output')) === true ||
    /^(object|memory|lease\.get|xinfo)/.test(fullName);
  return { reply: varies ? reply[0] : reply, data: fullName === 'spop' ? '' : data };
}
