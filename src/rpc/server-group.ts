/**
 * Announces a group's servers. It is pushed before a session's first reply and on changes, so that
 * clients find the servers even after all have been replaced.
 */
import type { Address } from '../base/runtime/index.ts';

export const GROUP_TOPIC = 'group';

export interface ServerGroup {
  /** Identifies the group, since an unrelated one may appear at the same addresses. */
  readonly id: string;
  readonly addresses: readonly Address[];
}

/** Undefined if `body` is malformed. */
export function parseGroup(body: unknown): ServerGroup | undefined {
  if (!isObject(body) || typeof body['id'] !== 'string') return undefined;
  const { id, addresses } = body;
  if (!Array.isArray(addresses)) return undefined;
  const known = addresses.flatMap((each: unknown): Address[] => {
    const { host, port } = isObject(each) ? each : {};
    return typeof host === 'string' && isPort(port) ? [{ host, port }] : [];
  });
  return { id, addresses: known };
}

const isPort = (value: unknown): value is number =>
  Number.isInteger(value) && Number(value) > 0 && Number(value) < 65_536;

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}
