/**
 * Explains why a node joins a cluster. Operators export CACHECTL_META for admin commands, and may
 * not expect a node started in the same shell to read it too.
 */
import { CachectlError } from '../../model/errors.ts';
import { addresses } from '../input/kinds.ts';
import type { NodeSettingValues } from './node-settings.ts';

const REMEDY = 'To start a standalone node, unset it: env -u CACHECTL_META cachectl node start';

/** A notice if the cluster comes from CACHECTL_META instead of a flag; otherwise undefined. */
export function joinedByEnvironment(
  flags: Readonly<Record<string, unknown>>,
  { meta }: NodeSettingValues,
): string | undefined {
  if (meta === undefined || flags['meta'] !== undefined || !process.env['CACHECTL_META']) {
    return undefined;
  }
  return `CACHECTL_META is set, so this node joins the cluster at ${addresses.format(meta)}`;
}

/** Calls `use`, and adds `reason` to its error, which the unintended join may have caused. */
export function withReason<T>(reason: string | undefined, use: () => T): T {
  try {
    return use();
  } catch (error) {
    if (reason === undefined || !(error instanceof CachectlError)) throw error;
    throw new CachectlError(error.code, `${error.message}. ${reason}`, { hint: REMEDY });
  }
}
