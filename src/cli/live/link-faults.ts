/** Computes each member's network rules from the network faults that are in effect. */
import type { LinkRule } from '../../base/runtime/node/impaired-network.ts';

/** Affects the traffic from one member to another. An undefined end is everything, clients too. */
export interface LinkFault {
  readonly from: string | undefined;
  readonly to: string | undefined;
  /** Default: the traffic is blocked. */
  readonly delayMs?: number;
}

/**
 * The member that opens a connection applies the rules for both of its directions. An isolated
 * member also blocks the connections that it accepts, which is how clients are cut off.
 *
 * @param portsOf the ports on which a member listens
 */
export function rulesOf(
  name: string,
  faults: Iterable<LinkFault>,
  portsOf: (name: string) => readonly number[],
): LinkRule[] {
  const rules: LinkRule[] = [];
  for (const { from, to, delayMs } of faults) {
    if (from === to) continue;
    for (const [direction, near, far] of [
      ['out', from, to],
      ['in', to, from],
    ] as const) {
      if (near !== name && (near !== undefined || far === name)) continue;
      rules.push({ direction, ports: far === undefined ? undefined : portsOf(far), delayMs });
    }
  }
  return rules;
}
