/** A remedy is a change to the scenario, and the commands that make it on the real cluster. */
import type { Raw } from '../../scenario-source.ts';
import type { DrillName } from '../../service/drill-fields.ts';
import type { ServiceFile } from '../../service/schema.ts';
import type { Finding } from '../findings.ts';
import type { OriginLimit } from '../origin.ts';

export interface Change {
  /** Completes the sentence "Passes with ...". */
  readonly text: string;
  /** At real scale, with placeholders in upper case. A line that starts with `#` is an instruction. */
  readonly commands: readonly string[];
  readonly overlay: Raw;
}

/** One step of a remedy. It sees the scenario after the steps before it, and is false if not needed. */
export type Fix = (service: ServiceFile) => Change | false;

/** One tenant's bad result. */
export interface Trouble {
  readonly name: DrillName;
  readonly service: ServiceFile;
  readonly tenant: string;
  readonly findings: readonly Finding[];
  /** The tenant that floods. */
  readonly culprit: string | undefined;
  readonly originLimit: OriginLimit | undefined;
}

export const MIB = 1024 ** 2;

/** Rounds up to two significant digits. */
export function roundUp(value: number): number {
  const unit = 10 ** Math.max(0, Math.floor(Math.log10(value)) - 1);
  return Math.ceil(value / unit) * unit;
}

/** Rounds up to a size that is written with few digits. */
export function roundUpBytes(bytes: number): number {
  const unit = [1024 * MIB, MIB].find((own) => bytes >= 4 * own) ?? 1024;
  return roundUp(bytes / unit) * unit;
}
