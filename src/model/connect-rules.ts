/** The commands that clients send when they connect: they precede a user's own rules. */
import { parseRules } from './access-rules.ts';
import type { User } from './user.ts';

const TOPOLOGY = '+info +command +cluster|slots +cluster|shards +cluster|nodes';

/** Without `CLIENT PAUSE`, `CLIENT KILL` and the like, which affect other clients. */
export const CONNECT_RULES = `+@connection -@dangerous ${TOPOLOGY}`;

/** Stored rules as they apply: earlier releases stored them with all of `@connection`. */
export function currentRules(stored: string): string {
  return stored.replace(`-@all +@connection ${TOPOLOGY}`, `-@all ${CONNECT_RULES}`);
}

export function withCurrentRules(user: User): User {
  const rules = currentRules(user.rules);
  return rules === user.rules ? user : { ...user, rules };
}

/** Whether stored rules allow connecting in general, rather than a list of single commands. */
export function canConnect(rules: string): boolean {
  const { commands } = parseRules(rules).sets[0];
  return commands.includes('+@all') || commands.includes('+@connection');
}
