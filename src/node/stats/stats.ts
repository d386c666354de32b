/** A node's counters since it started, or since `CONFIG RESETSTAT`. */
import { excerpt } from '../../base/runtime/index.ts';
import { CrossSlots } from './cross-slots.ts';

const ERROR_CODES_MAX = 128;
/** A script can choose the code. */
const ERROR_CODE_LENGTH_MAX = 256;

export class NodeStats {
  connections = 0;
  rejectedConnections = 0;
  /** Those rejected by the node's client limit, rather than by their tenant's. */
  connectionsBeyondMax = 0;
  disconnectedSlow = 0;
  disconnectedIdle = 0;
  commands = 0;
  errors = 0;
  protocolErrors = 0;
  evicted = 0;
  inputBytes = 0;
  outputBytes = 0;
  clientsPeak = 0;
  memoryPeakBytes = 0;
  opsPerSecond = 0;
  inputKibPerSecond = 0;
  outputKibPerSecond = 0;
  /** Error replies by code. The number of codes is limited, since scripts can invent any. */
  readonly errorsByCode = new Map<string, number>();
  readonly crossSlots = new CrossSlots();
  #commandsBefore = 0;
  #inputBytesBefore = 0;
  #outputBytesBefore = 0;
  #sampledAtUs = 0;

  reset(): void {
    this.connections = 0;
    this.rejectedConnections = 0;
    this.connectionsBeyondMax = 0;
    this.disconnectedSlow = 0;
    this.disconnectedIdle = 0;
    this.commands = 0;
    this.errors = 0;
    this.protocolErrors = 0;
    this.evicted = 0;
    this.inputBytes = 0;
    this.outputBytes = 0;
    this.#commandsBefore = 0;
    this.#inputBytesBefore = 0;
    this.#outputBytesBefore = 0;
    this.errorsByCode.clear();
    this.crossSlots.clear();
  }

  /** Called about ten times a second. */
  sample(nowUs: number, clients: number, memoryBytes: number): void {
    this.clientsPeak = Math.max(this.clientsPeak, clients);
    this.memoryPeakBytes = Math.max(this.memoryPeakBytes, memoryBytes);
    const elapsedUs = nowUs - this.#sampledAtUs;
    if (elapsedUs < 1_000_000) return;
    this.opsPerSecond = Math.round(((this.commands - this.#commandsBefore) * 1e6) / elapsedUs);
    const kibPerSecond = (bytes: number): number => (bytes * 1e6) / elapsedUs / 1024;
    this.inputKibPerSecond = kibPerSecond(this.inputBytes - this.#inputBytesBefore);
    this.outputKibPerSecond = kibPerSecond(this.outputBytes - this.#outputBytesBefore);
    this.#inputBytesBefore = this.inputBytes;
    this.#outputBytesBefore = this.outputBytes;
    this.#commandsBefore = this.commands;
    this.#sampledAtUs = nowUs;
  }

  /** @param text begins with the error's code */
  countError(text: string): void {
    this.errors++;
    const end = text.indexOf(' ');
    const code = text.slice(0, Math.min(end === -1 ? text.length : end, ERROR_CODE_LENGTH_MAX));
    const count = this.errorsByCode.get(code);
    if (count !== undefined) this.errorsByCode.set(code, count + 1);
    else if (this.errorsByCode.size < ERROR_CODES_MAX)
      this.errorsByCode.set(excerpt(code, ERROR_CODE_LENGTH_MAX), 1);
  }
}
