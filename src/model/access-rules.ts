/**
 * A user's permissions in Redis ACL syntax: `+@read ~sess:* -keys`. Rules apply from left to right.
 * Command names are not checked here, so that stored rules always load: see `rule-names.ts`.
 *
 * Reference: redis.io, "ACL rules".
 */
import { createHash } from 'node:crypto';

export interface KeyPattern {
  readonly pattern: string;
  readonly reads: boolean;
  readonly writes: boolean;
}

/** A single rule set must allow both a command and all its keys. */
export interface RuleSet {
  /** In order, such as `+@read`, `-get`, `+config|get`. */
  readonly commands: readonly string[];
  readonly keys: readonly KeyPattern[];
  readonly channels: readonly string[];
}

export interface AccessRules {
  /** Undefined if the rules have neither `on` nor `off`. */
  readonly isOn: boolean | undefined;
  /** `nopass`: any secret is accepted. */
  readonly isOpen: boolean;
  /** SHA-256 of each secret, in hexadecimal digits. */
  readonly digests: readonly string[];
  /** Digests of the user's existing secrets that no rule has removed. */
  readonly keptDigests: readonly string[];
  /** Whether a rule has removed all earlier secrets. */
  readonly resetsSecrets: boolean;
  /** The first is the user's own; the others are selectors. */
  readonly sets: readonly [RuleSet, ...RuleSet[]];
}

interface Draft {
  isOn: boolean | undefined;
  isOpen: boolean;
  digests: string[];
  keptDigests: readonly string[];
  resetsSecrets: boolean;
}

interface SetDraft {
  commands: string[];
  keys: KeyPattern[];
  channels: string[];
  /** Set by `~*` or `allkeys`. Further patterns are then an error. */
  hasAllKeys: boolean;
}

const DIGEST = /^[0-9a-f]{64}$/;
const COMMAND = /^[+-](?:@[a-z]+|[a-z][a-z0-9._:-]*(?:\|[^|]+)?)$/;
const KEY_ACCESS = /^%(RW|WR|R|W)(?:~(.*))?$/i;
const SECRET = /^\(?[<>#!]/;
/** Accepted for compatibility, and ignored. */
const WITHOUT_EFFECT: ReadonlySet<string> = new Set(['sanitize-payload', 'skip-sanitize-payload']);

/** An invalid rule. The message never contains any part of a secret. */
export class RuleError extends Error {
  override readonly name = 'RuleError';
}

/**
 * @param existing digests of the secrets that the user has, which rules may remove
 * @param checkCommand throws a `RuleError` for a command rule that is not acceptable
 * @throws {RuleError} that names the rule
 */
export function parseRules(
  text: string,
  existing: readonly string[] = [],
  checkCommand: (rule: string) => void = () => {},
): AccessRules {
  const secrets = { isOpen: false, digests: [], keptDigests: existing, resetsSecrets: false };
  const draft: Draft = { isOn: undefined, ...secrets };
  let own = emptySet();
  let selectors: SetDraft[] = [];
  const apply = (rule: string): void => {
    const keyword = rule.toLowerCase();
    if (rule.startsWith('(')) {
      selectors.push(parseSelector(rule, checkCommand));
    } else if (keyword === 'clearselectors') {
      selectors = [];
    } else if (keyword === 'reset') {
      for (const each of ['off', 'resetpass']) applyToUser(draft, each);
      own = emptySet();
      selectors = [];
    } else if (!applyToUser(draft, rule)) {
      applyToSet(own, rule, checkCommand);
    }
  };
  let followsPassword = false;
  for (const rule of rulesOf(text)) {
    try {
      apply(rule);
    } catch (error) {
      if (!followsPassword || SECRET.test(rule) || !(error instanceof RuleError)) throw error;
      // It may be the rest of a password that contains a space.
      throw new RuleError(
        'the rule after a password is not valid; a password cannot contain spaces',
      );
    }
    followsPassword = /^[<>]/.test(rule);
  }
  return { ...draft, sets: [own, ...selectors] };
}

const emptySet = (): SetDraft => ({ commands: [], keys: [], channels: [], hasAllKeys: false });

const wordsOf = (text: string): string[] => text.match(/\S+/g) ?? [];

/** A selector is one rule: from a word that begins with `(` to the next that ends with `)`. */
function rulesOf(text: string): string[] {
  const rules: string[] = [];
  let open: string[] = [];
  for (const word of wordsOf(text)) {
    open.push(word);
    if (open[0].startsWith('(') && !word.endsWith(')')) continue;
    rules.push(open.join(' '));
    open = [];
  }
  if (open.length > 0) throw new RuleError('unbalanced parentheses');
  return rules;
}

function parseSelector(rule: string, checkCommand: (rule: string) => void): SetDraft {
  const selector = emptySet();
  for (const inner of wordsOf(rule.slice(1, -1))) applyToSet(selector, inner, checkCommand);
  return selector;
}

/** @returns false if it is not a rule about the user as a whole */
function applyToUser(draft: Draft, rule: string): boolean {
  const [kind, rest, keyword] = [rule[0], rule.slice(1), rule.toLowerCase()];
  if (keyword === 'on' || keyword === 'off') {
    draft.isOn = keyword === 'on';
  } else if (keyword === 'nopass' || keyword === 'resetpass') {
    const isOpen = keyword === 'nopass';
    Object.assign(draft, { isOpen, digests: [], keptDigests: [], resetsSecrets: true });
  } else if ('><#!'.includes(kind)) {
    const digest = kind === '>' || kind === '<' ? digestOf(rest) : rest;
    if (!DIGEST.test(digest)) {
      throw new RuleError(`a password hash after ${kind} must be 64 lowercase hex digits`);
    }
    if (kind === '<' || kind === '!') removeSecret(draft, digest);
    else Object.assign(draft, { isOpen: false, digests: [...new Set([...draft.digests, digest])] });
  } else return WITHOUT_EFFECT.has(keyword);
  return true;
}

function removeSecret(draft: Draft, digest: string): void {
  if (!draft.digests.includes(digest) && !draft.keptDigests.includes(digest)) {
    throw new RuleError(
      'the password to remove was not set by a rule; resetpass also removes generated secrets',
    );
  }
  draft.digests = draft.digests.filter((one) => one !== digest);
  draft.keptDigests = draft.keptDigests.filter((one) => one !== digest);
}

export const digestOf = (secret: string | Uint8Array): string =>
  createHash('sha256').update(secret).digest('hex');

function applyToSet(set: SetDraft, rule: string, checkCommand: (rule: string) => void): void {
  const keyword = rule.toLowerCase();
  if (keyword === 'allcommands' || keyword === '+@all') set.commands = ['+@all'];
  else if (keyword === 'nocommands' || keyword === '-@all') set.commands = ['-@all'];
  else if (keyword === 'resetkeys') Object.assign(set, { keys: [], hasAllKeys: false });
  else if (keyword === 'allkeys' || rule === '~*') {
    Object.assign(set, { keys: [ALL_KEYS], hasAllKeys: true });
  } else if (keyword === 'resetchannels') set.channels = [];
  else if (keyword === 'allchannels' || rule === '&*') set.channels = ['*'];
  // Valkey writes it for each user. Nothing restricts databases here.
  else if (keyword === 'alldbs') return;
  else if (rule.startsWith('&')) addChannel(set, rule.slice(1));
  else if (rule.startsWith('~') || rule.startsWith('%')) addKey(set, rule);
  else if (COMMAND.test(keyword)) {
    checkCommand(keyword);
    set.commands.push(keyword);
  } else {
    const shown = SECRET.test(rule) ? `${rule[0]}…` : rule;
    throw new RuleError(`'${shown}' is not a valid rule`);
  }
}

const ALL_KEYS: KeyPattern = { pattern: '*', reads: true, writes: true };

/** Permissions for one pattern accumulate: `%R~a %W~a` is `~a`. */
function addKey(set: SetDraft, rule: string): void {
  const match = KEY_ACCESS.exec(rule.startsWith('~') ? `%RW${rule}` : rule);
  if (match === null) throw new RuleError(`'${rule}' is not a valid rule: use %R~…, %W~… or %RW~…`);
  if (set.hasAllKeys) {
    throw new RuleError(`'${rule}' has no effect after ~*: put resetkeys before it`);
  }
  const [, access, pattern = ''] = match;
  const before = set.keys.find((key) => key.pattern === pattern);
  const reads = /r/i.test(access) || before?.reads === true;
  const writes = /w/i.test(access) || before?.writes === true;
  const key = { pattern, reads, writes };
  set.keys = before ? set.keys.map((one) => (one === before ? key : one)) : [...set.keys, key];
}

function addChannel(set: SetDraft, pattern: string): void {
  if (set.channels.includes('*')) {
    throw new RuleError(`'&${pattern}' has no effect after &*: put resetchannels before it`);
  }
  if (!set.channels.includes(pattern)) set.channels.push(pattern);
}

const accessText = ({ reads, writes }: KeyPattern): string =>
  reads && writes ? '~' : reads ? '%R~' : '%W~';

/** A rule set in the format of `ACL GETUSER`. */
export function setTexts({ commands, keys, channels }: RuleSet): {
  readonly commands: string;
  readonly keys: string;
  readonly channels: string;
} {
  const isFromAll = commands.at(0)?.endsWith('@all') === true;
  return {
    commands: [...(isFromAll ? [] : ['-@all']), ...commands].join(' '),
    keys: keys.map((key) => `${accessText(key)}${key.pattern}`).join(' '),
    channels: channels.map((channel) => `&${channel}`).join(' '),
  };
}

/** The format of `ACL LIST`, without secrets. `parseRules` reads the same permissions back. */
export function rulesText({ sets: [own, ...selectors] }: Pick<AccessRules, 'sets'>): string {
  const textOf = (set: RuleSet): string => {
    // No pattern may follow `~*`.
    const all = set.keys.find(({ pattern, reads, writes }) => pattern === '*' && reads && writes);
    const { commands, keys, channels } = setTexts(all ? { ...set, keys: [all] } : set);
    const heard = set.channels.includes('*') ? channels : `resetchannels ${channels}`.trim();
    return [keys, heard, commands].filter((text) => text !== '').join(' ');
  };
  const selectorText = (set: RuleSet): string => {
    // A word that ends with a parenthesis closes the selector, so it comes last.
    const isClosing = (word: string): number => Number(word.endsWith(')'));
    const words = wordsOf(textOf(set)).toSorted((one, other) => isClosing(one) - isClosing(other));
    return `(${words.join(' ')})`;
  };
  return [textOf(own), ...selectors.map(selectorText)].join(' ');
}
