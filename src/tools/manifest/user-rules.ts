/** A user's ACL rules in a manifest, and the form in which the cluster stores them. */
import {
  checkCommandRule,
  CONNECT_RULES,
  currentRules,
  parseRules,
  RuleError,
  rulesText,
  userSchema,
  type User,
} from '../../model/index.ts';

export interface UserAccess extends Pick<User, 'rules' | 'isOn'> {
  readonly isOpen: boolean;
}

/** @throws {RuleError} */
export function parseUserRules(text: string, isExact: boolean): UserAccess {
  const parsed = parseRules(isExact ? text : `${CONNECT_RULES} ${text}`, [], checkCommandRule);
  if (parsed.digests.length > 0) {
    throw new RuleError('passwords are not allowed in a manifest: use the field secret');
  }
  const rules = currentRules(rulesText(parsed));
  if (!userSchema.shape.rules.safeParse(rules).success) {
    throw new RuleError('the rules are too long');
  }
  return { rules, isOn: parsed.isOn ?? true, isOpen: parsed.isOpen };
}

/** The shortest fields from which `parseUserRules` reads the same access. */
export function formatUserRules({ rules, isOn, isOpen }: UserAccess): {
  readonly rules: string;
  readonly exact?: true;
} {
  const withLogin = (text: string): string =>
    [isOn ? '' : 'off', isOpen ? 'nopass' : '', text].filter(Boolean).join(' ') || 'on';
  const short = rules.replace(`-@all ${CONNECT_RULES}`, '').replace(/(?<=^| )resetchannels /, '');
  const own = short.replaceAll(/ +/g, ' ').trim();
  return rulesText(parseRules(`${CONNECT_RULES} ${own}`)) === rules
    ? { rules: withLogin(own) }
    : { rules: withLogin(rules), exact: true };
}
