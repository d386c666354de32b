/**
 * Identifies secret arguments, which must never appear in logs, traces or error replies. They are
 * the ones that Redis redacts, including those of commands that a node does not have.
 */
import type { Call } from './call.ts';

export const REDACTED = '(redacted)';

/** Parameters of `CONFIG SET` whose values are secrets. */
const SECRET_PARAMETERS: ReadonlySet<string> = new Set([
  ...['requirepass', 'masterauth', 'masteruser', 'tls-key-file-pass', 'tls-client-key-file-pass'],
]);

/** By command: whether the argument at `index`, which is at least 1, is secret. */
const RULES: Readonly<Record<string, (call: Call, index: number) => boolean>> = {
  auth: () => true,
  carry: (call, index) => index === 1 || call.is(index - 1, 'member'),
  // ACL rules that contain a password or its hash.
  acl: (call, index) => call.is(1, 'setuser') && /^[<>#!]/.test(call.text(index)),
  hello: (call, index) => call.is(index - 1, 'auth') || call.is(index - 2, 'auth'),
  config: (call, index) => SECRET_PARAMETERS.has(call.word(index - 1)),
  migrate: (_call, index) => index > 5,
  sentinel: (_call, index) => index > 2,
};

/** Whether an argument is a secret, even in a malformed request. */
export function isSecretArgument(call: Call, index: number): boolean {
  const name = call.word(0);
  return index > 0 && Object.hasOwn(RULES, name) && RULES[name](call, index);
}
