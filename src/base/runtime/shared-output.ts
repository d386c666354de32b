import { OutputBuffer } from './ports.ts';

const NOTHING = new Uint8Array(0);

/**
 * Sends one immutable array to many connections. A transport that cannot send it at once keeps a
 * reference, not a copy.
 */
export class SharedOutput extends OutputBuffer {
  override readonly isShared = true;

  constructor() {
    super(0);
  }

  /** Sets the bytes to send next. */
  show(bytes: Uint8Array<ArrayBuffer>): this {
    this.bytes = bytes;
    this.length = bytes.length;
    return this;
  }

  override get keepsArray(): boolean {
    return false;
  }

  override view(): Uint8Array {
    return this.bytes;
  }

  override clear(): void {
    this.release();
  }

  override release(): void {
    this.bytes = NOTHING;
    this.length = 0;
  }
}
