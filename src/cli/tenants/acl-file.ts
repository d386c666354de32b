/**
 * Parses the users in a Redis ACL file or `ACL LIST` reply, one per line, such as `user reports on
 * #5e88… ~sess:* +@read`. redis-cli's numbered output is accepted too.
 */
import { parseRules, RuleError } from '../../model/access-rules.ts';
import { checkCommandRule } from '../../model/rule-names.ts';
import { USER_SECRETS_MAX, userNameSchema } from '../../model/user.ts';

export interface ListedUser {
  /** From 1. */
  readonly line: number;
  readonly name: string;
  readonly rules: string;
  /** Whether the user has a password or `nopass`, and so can log in. */
  readonly hasSecret: boolean;
}

export interface AclFile {
  readonly users: readonly ListedUser[];
  /** Why lines cannot be imported, with their line numbers. */
  readonly problems: readonly string[];
}

/** `1) "user default on …"` */
const SHOWN = /^\d+\)\s*"(.*)"$/;

export function readAclFile(text: string): AclFile {
  const users: ListedUser[] = [];
  const problems: string[] = [];
  for (const [index, given] of text.split(/\r\n|\r|\n/).entries()) {
    const shown = SHOWN.exec(given.trim())?.[1].replaceAll(/\\(.)/g, '$1');
    const entry = (shown ?? given).trim();
    if (entry === '' || entry.startsWith('#')) continue;
    const line = index + 1;
    const [, name, rules = ''] = /^user\s+(\S+)(?:\s+(.*))?$/i.exec(entry) ?? [];
    if (name === undefined) {
      problems.push(`line ${line}: expected 'user NAME' at the start`);
      continue;
    }
    const before = users.find((user) => user.name === name);
    const fault =
      before === undefined ? faultOf(name, rules) : `already defined in line ${before.line}`;
    if (fault !== undefined) problems.push(`line ${line}: user ${name}: ${fault}`);
    else users.push({ line, name, rules, hasSecret: hasSecret(rules) });
  }
  return { users, problems };
}

function hasSecret(rules: string): boolean {
  const { isOpen, digests } = parseRules(rules);
  return isOpen || digests.length > 0;
}

function faultOf(name: string, rules: string): string | undefined {
  const named = userNameSchema.safeParse(name);
  if (!named.success) return named.error.issues[0].message;
  try {
    const { digests } = parseRules(rules, [], checkCommandRule);
    if (digests.length <= USER_SECRETS_MAX) return undefined;
    return `has ${digests.length} secrets, but the maximum is ${USER_SECRETS_MAX}`;
  } catch (error) {
    if (error instanceof RuleError) return error.message;
    throw error;
  }
}
