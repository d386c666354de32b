/**
 * Why a node joins a cluster. Operators export CACHECTL_META for their commands, and a node that is
 * started in the same shell reads it, too: so that is said.
 */
import { CachectlError } from '../../model/errors.ts';
import { addresses } from '../input/kinds.ts';
import type { NodeSettingValues } from './node-settings.ts';

const REMEDY = 'To start a standalone node, unset it: env -u CACHECTL_META cachectl node start';

/** In words, where nobody named the cluster on the command line; else undefined. */
export function joinedByEnvironment(
  flags: Readonly<Record<string, unknown>>,
  { meta }: NodeSettingValues,
): string | undefined {
  if (meta === undefined || flags['meta'] !== undefined || !process.env['CACHECTL_META']) {
    return undefined;
  }
  return `CACHECTL_META is set, so this node joins the cluster at ${addresses.format(meta)}`;
}

/** Does `use`, whose refusal may come from joining at all. */
export function sayingWhy<T>(reason: string | undefined, use: () => T): T {
  try {
    return use();
  } catch (error) {
    if (reason === undefined || !(error instanceof CachectlError)) throw error;
    throw new CachectlError(error.code, `${error.message}. ${reason}`, { hint: REMEDY });
  }
}
