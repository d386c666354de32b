/** A client of the store: reads, and commits that are conditional on what it has read. */
import { asRevision, type Revision } from '../../../model/index.ts';
import type { KeyChange, Entry } from '../../../meta/index.ts';
import type { RpcOutcome } from '../../../rpc/index.ts';
import { commitAnswer, readAnswer, type CommitAnswer, type CommitCall } from './calls.ts';
import type { ControlOperation } from './scenario.ts';
import { SequentialClient } from './sequential-client.ts';
import type { ModelCompare, StoreInput, StoreOutput } from './store-model.ts';

export type StoreRequest = Exclude<
  ControlOperation,
  { kind: 'compact' | 'transfer' | 'tenant' } | { node: string }
>;

interface Version {
  readonly value: string | undefined;
  readonly modRevision: Revision;
}

const ABSENT: Version = { value: undefined, modRevision: asRevision(0) };

const SIM_PREFIX = 'sim/';
const keyOf = (key: string): string => `${SIM_PREFIX}${key}`;
const groupOf = (key: string): string => key.slice(0, 1);
const PAIRS = { a: ['a/1', 'a/2'], b: ['b/1', 'b/2'] } as const;

export class StoreClient extends SequentialClient<StoreRequest, StoreInput, StoreOutput> {
  /** The last known version of each key. */
  readonly #seen = new Map<string, Version>();
  #writes = 0;

  protected isRead(input: StoreInput): boolean {
    return input.kind === 'read';
  }

  protected attempt(request: StoreRequest): void {
    const { simulation, timeoutMs } = this.options;
    if (request.kind === 'read') {
      const { group } = request;
      this.begin(group, { kind: 'read' });
      const body = { prefix: keyOf(`${group}/`) };
      const options = { isIdempotent: true };
      const done = (outcome: RpcOutcome): void => {
        if (outcome.ok) this.finish(this.#read(group, outcome.body));
        else this.again(request);
      };
      this.rpc?.call('sim.read', body, timeoutMs, done, options);
      return;
    }
    const { call, input, group } = this.#prepare(request);
    const calledAt = simulation.queue.nowUs;
    this.begin(group, input);
    this.rpc?.call('sim.commit', call, timeoutMs, (outcome) => {
      if (outcome.ok) {
        const output = this.#committed(call, commitAnswer.parse(outcome.body), calledAt);
        simulation.sometimes(output.kind === 'conflict', 'control: a commit conflicts');
        this.finish(output);
      } else if (outcome.error.details?.['maybeApplied'] === true) {
        simulation.reachable('control: nobody knows whether a commit was applied');
        this.lose();
      } else this.again(request);
    });
  }

  #prepare(request: Exclude<StoreRequest, { kind: 'read' }>): {
    readonly call: CommitCall;
    readonly input: StoreInput;
    readonly group: string;
  } {
    if (request.kind === 'sweep') {
      const changes = [{ kind: 'deletePrefix', prefix: keyOf(`${request.group}/`) } as const];
      return this.#call(request.group, [], [], changes);
    }
    if (request.kind === 'pair') {
      const keys = PAIRS[request.group].map(keyOf);
      return this.#call(
        request.group,
        keys,
        [],
        keys.map((key) => this.#put(key)),
      );
    }
    const key = keyOf(request.key);
    const group = groupOf(request.key);
    switch (request.kind) {
      case 'put':
        return this.#call(group, [], [], [this.#put(key)]);
      case 'update':
        return this.#call(group, [key], [], [this.#put(key)]);
      case 'remove':
        return this.#call(group, [], [key], [{ kind: 'delete', key }]);
      case 'create':
        this.#seen.set(key, ABSENT);
        return this.#call(group, [key], [], [this.#put(key)]);
    }
  }

  #call(
    group: string,
    unchanged: readonly string[],
    present: readonly string[],
    changes: KeyChange[],
  ): { readonly call: CommitCall; readonly input: StoreInput; readonly group: string } {
    const versions = unchanged.map((key) => ({ key, version: this.#seen.get(key) ?? ABSENT }));
    const isPresent = true as const;
    const call: CommitCall = {
      compares: [
        ...versions.map(({ key, version }) => ({ key, modRevision: version.modRevision })),
        ...present.map((key) => ({ key, isPresent })),
      ],
      changes,
    };
    const compares: ModelCompare[] = [
      ...versions.map(({ key, version }) => ({ key, expected: version.value })),
      ...present.map((key) => ({ key, isPresent })),
    ];
    return { call, input: { kind: 'commit', compares, changes }, group };
  }

  /** Puts a unique value. */
  #put(key: string): KeyChange & { kind: 'put' } {
    this.#writes += 1;
    return { kind: 'put', key, value: `${this.options.name}-${this.#writes}` };
  }

  #read(group: string, body: unknown): StoreOutput {
    const { entries } = readAnswer.parse(body);
    for (const key of this.#seen.keys()) {
      if (groupOf(key.slice(SIM_PREFIX.length)) === group) this.#seen.set(key, ABSENT);
    }
    for (const entry of entries) this.#see(entry.key, entry);
    return { kind: 'read', values: new Map(entries.map(({ key, value }) => [key, value])) };
  }

  #committed(call: CommitCall, answer: CommitAnswer, calledAt: number): StoreOutput {
    const { revisions, simulation } = this.options;
    if (answer.kind === 'conflict') {
      for (const { key, current } of answer.failed) this.#see(key, current);
      const failed = answer.failed.map(({ key, current }) => [key, current?.value] as const);
      return { kind: 'conflict', failed };
    }
    const { revision } = answer;
    const returnedAt = simulation.queue.nowUs;
    revisions.committed({ revision, calledAt, returnedAt, changes: call.changes });
    for (const change of call.changes) {
      if (change.kind === 'put') {
        this.#seen.set(change.key, { value: change.value, modRevision: revision });
      } else if (change.kind === 'delete') this.#seen.set(change.key, ABSENT);
    }
    return { kind: 'committed' };
  }

  #see(key: string, entry: Pick<Entry, 'value' | 'modRevision'> | undefined): void {
    this.#seen.set(key, entry ?? ABSENT);
    if (entry !== undefined) this.options.revisions.observed(entry.value, entry.modRevision);
  }
}
