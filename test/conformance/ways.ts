/** How a command is sent: a route to its shard, and a form. Together they cover all six paths. */
import { elementsOf, type WireClient } from '../harness/wire-client.ts';
import { isError, send, type Route } from './deployment.ts';
import type { Example } from './examples.ts';
import { TAG } from './tag.ts';

export const FORMS = ['plain', 'multi', 'script'] as const;
export type Form = (typeof FORMS)[number];

/** The commands that a client needs for the forms. */
export const FRAMES = ['multi', 'exec', 'eval', 'echo'];
/** The key that scripts declare. */
export const SCRIPT_KEY = `${TAG}:script`;

const CALL = 'return redis.pcall(unpack(ARGV))';
const ABORTED = '-EXECABORT Transaction discarded because of: ';

/** Whether the command's declaration allows this route and form. */
export function canSend({ command }: Example, route: Route, form: Form): boolean {
  if (form === 'script')
    return !command.isNotForScripts && !(command.isOnAllKeys && command.isWrite);
  if (route === 'forwarded' && !(command.hasKeys && command.isStateless)) return false;
  return form === 'plain' || (!command.isAtOnce && command.notInTransaction === undefined);
}

/**
 * The command's reply, or its transaction's first error, or the reason for EXECABORT.
 *
 * @param keys the keys that a script declares
 */
export async function ask(
  client: WireClient,
  form: Form,
  words: readonly string[],
  keys: readonly string[] = [SCRIPT_KEY],
): Promise<string> {
  if (form === 'multi') {
    const replies = await send(client, ['MULTI'], words, ['EXEC']);
    return replies.find(isError)?.replace(ABORTED, '-') ?? firstElement(replies[2]);
  }
  const request = form === 'script' ? ['EVAL', CALL, `${keys.length}`, ...keys, ...words] : words;
  // Only pipelined requests are forwarded.
  const [reply] = await send(client, request, ['ECHO', '']);
  return reply.replace(ABORTED, '-');
}

function firstElement(reply: string): string {
  return elementsOf(Buffer.from(reply, 'latin1')).at(0)?.toString('latin1') ?? reply;
}
