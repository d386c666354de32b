/**
 * The request guardrails of a namespace: sizes, pipeline length, scan size and denied commands.
 * They are checked before each request runs.
 */
import {
  deniedIn,
  formatSize,
  limitIn,
  type GuardrailName,
  type GuardrailSettings,
} from '../../../model/index.ts';
import type { GuardedCall, GuardedCommand } from './guarded.ts';
import { CountedRule } from './counted-rule.ts';

type Limit = CountedRule<number> | undefined;

export class RequestRules {
  readonly #keySize: Limit;
  readonly #valueSize: Limit;
  readonly #pipeline: Limit;
  readonly #scan: Limit;
  readonly #denied: CountedRule<readonly string[]> | undefined;
  /** A cache, by full name, of whether a command or its container is denied. */
  readonly #isDenied = new Map<string, boolean>();
  /** A request up to this length cannot exceed the key or value limit. */
  readonly #lengthMax: number;

  private constructor(settings: GuardrailSettings) {
    const limit = (name: Parameters<typeof limitIn>[1]): Limit => {
      const rule = limitIn(settings, name);
      return rule && new CountedRule(rule);
    };
    this.#keySize = limit('max-key-size');
    this.#valueSize = limit('max-value-size');
    this.#pipeline = limit('max-pipeline');
    this.#scan = limit('max-scan');
    const denied = deniedIn(settings);
    this.#denied = denied && new CountedRule(denied);
    this.#lengthMax = Math.min(
      this.#keySize?.value ?? Infinity,
      this.#valueSize?.value ?? Infinity,
    );
  }

  /** Undefined if no rule concerns requests. */
  static of(settings: GuardrailSettings): RequestRules | undefined {
    const rules = new RequestRules(settings);
    return rules.all().length === 0 ? undefined : rules;
  }

  /** The enforced limits; `Infinity` where there is none. */
  get sizesMax(): { readonly keyBytes: number; readonly valueBytes: number } {
    const enforced = (limit: Limit): number => (limit?.mode === 'enforce' ? limit.value : Infinity);
    return { keyBytes: enforced(this.#keySize), valueBytes: enforced(this.#valueSize) };
  }

  all(): Array<CountedRule<unknown>> {
    const rules = [this.#keySize, this.#valueSize, this.#pipeline, this.#scan, this.#denied];
    return rules.filter((rule) => rule !== undefined);
  }

  get limitsPipelines(): boolean {
    return this.#pipeline !== undefined;
  }

  /** Whether its pipeline is within the limit; otherwise it replies with an error. */
  allowsInPipeline(call: GuardedCall, command: GuardedCommand): boolean {
    const rule = this.#pipeline;
    if (rule === undefined || !command.isOperation) return true;
    const { session } = call;
    if (!session.pipeline.exceeds(rule.value)) return true;
    const message = `the limit is ${rule.value} pipelined requests`;
    return !this.#refuses(rule, call, command, `${session.pipeline.length} at once`, message);
  }

  /** Rechecks a request that has waited. Rules that only count have already counted it. */
  stillAllows(call: GuardedCall, command: GuardedCommand): boolean {
    if (this.#denied?.mode === 'enforce' && !this.#allowsCommand(call, command)) return false;
    return this.#scan?.mode !== 'enforce' || this.allowsScan(call, command);
  }

  /** Whether a request may be executed; otherwise it replies with an error. */
  allows(call: GuardedCall, command: GuardedCommand): boolean {
    if (!this.#allowsCommand(call, command)) return false;
    const stores = command.changesKeys && command.checksSizes !== true;
    if (stores && !this.fits(call, command)) return false;
    return this.allowsScan(call, command);
  }

  #allowsCommand(call: GuardedCall, command: GuardedCommand): boolean {
    const denied = this.#denied;
    if (denied === undefined || !this.#denies(command.fullName)) return true;
    const message = `'${command.fullName.replace('|', ' ')}' is denied`;
    return !this.#refuses(denied, call, command, undefined, message);
  }

  /** Whether the request scans few enough keys or elements. Only the node with the data knows. */
  allowsScan(call: GuardedCall, command: GuardedCommand): boolean {
    const scan = this.#scan;
    if (scan === undefined) return true;
    const entries = command.scanSizeOf(call);
    if (entries <= scan.value) return true;
    const message = `it would scan ${entries}, and the limit is ${scan.value}`;
    return !this.#refuses(scan, call, command, String(entries), message);
  }

  /** Whether a value may grow to this length, through a request that is itself shorter. */
  allowsGrowth(call: GuardedCall, command: GuardedCommand, valueLength: number): boolean {
    const limit = this.#valueSize;
    if (limit === undefined || valueLength <= limit.value) return true;
    if (limit.mode !== 'enforce' && storesLonger(call, command, limit.value)) return true;
    return !this.#isTooLong(limit, call, command, valueLength);
  }

  /** Whether a value of this length may be stored, for a command that finds it while decoding. */
  allowsDecoded(call: GuardedCall, command: GuardedCommand, valueLength: number): boolean {
    const limit = this.#valueSize;
    if (limit === undefined || valueLength <= limit.value) return true;
    return !this.#isTooLong(limit, call, command, valueLength);
  }

  /** Values up to this length violate no rule. */
  get valueBytesAllowed(): number {
    return this.#valueSize?.value ?? Infinity;
  }

  #denies(fullName: string): boolean {
    let isDenied = this.#isDenied.get(fullName);
    if (isDenied === undefined) {
      const [container] = fullName.split('|', 1);
      const names = this.#denied?.value ?? [];
      isDenied = names.includes(fullName) || names.includes(container);
      this.#isDenied.set(fullName, isDenied);
    }
    return isDenied;
  }

  /** Whether a write creates no oversized key or value. Existing ones can still be removed. */
  fits(call: GuardedCall, command: GuardedCommand): boolean {
    const { starts, ends, count } = call;
    const valueSize = this.#valueSize;
    const decoded = valueSize && command.longestValueOf(call);
    if (valueSize !== undefined && decoded !== undefined && decoded > valueSize.value) {
      if (this.#isTooLong(valueSize, call, command, decoded)) return false;
    }
    if (count === 1 || ends[count - 1] - starts[1] <= this.#lengthMax) return true;
    const keys = command.keysOf(call);
    const storesArguments = command.deniesOom && decoded === undefined;
    for (let index = 1; index < count; index++) {
      const length = ends[index] - starts[index];
      const key = keys.keyIn(index);
      const limit = key === -1 ? valueSize : this.#keySize;
      if (limit === undefined || length <= limit.value) continue;
      const isStored = key === -1 ? storesArguments : command.mayCreate(keys.accessAt(key, call));
      if (isStored && this.#isTooLong(limit, call, command, length)) return false;
    }
    return true;
  }

  #isTooLong(
    limit: CountedRule<number>,
    call: GuardedCall,
    command: GuardedCommand,
    length: number,
  ): boolean {
    const what = limit === this.#keySize ? 'a key' : 'a value';
    const message = `${what} of ${length} bytes exceeds the limit of ${formatSize(limit.value)}`;
    return this.#refuses(limit, call, command, `${length} bytes`, message);
  }

  #refuses(
    rule: CountedRule<unknown>,
    call: GuardedCall,
    command: GuardedCommand,
    found: string | undefined,
    message: string,
  ): boolean {
    const { fullName } = command;
    const { first } = command.keysOf(call);
    const isRefused = rule.violated(() => ({
      nowMs: call.nowMs,
      client: call.session,
      command: fullName,
      key: first === 0 ? undefined : call.bytes.subarray(call.starts[first], call.ends[first]),
      found,
    }));
    if (!isRefused) return false;
    command.rejected++;
    const text = refusalText(rule.name, message);
    if (command.isExec) {
      call.session.endTransaction();
      call.fail(`EXECABORT Transaction discarded because of: ${text}`);
    } else {
      call.fail(text);
    }
    return true;
  }
}

/** Whether `fits` has counted an argument as a value that is too long. */
function storesLonger(call: GuardedCall, command: GuardedCommand, lengthMax: number): boolean {
  if (command.longestValueOf(call) !== undefined) return false;
  const keys = command.keysOf(call);
  for (let index = 1; index < call.count; index++) {
    if (call.length(index) > lengthMax && keys.keyIn(index) === -1) return true;
  }
  return false;
}

/** The error reply that names the violated rule. */
export const refusalText = (name: GuardrailName, message: string): string =>
  `GUARD ${name}: ${message}`;
