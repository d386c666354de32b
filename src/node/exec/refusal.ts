/** Finds the command that a request names, or replies with Redis' error for it. */
import { reject } from './refuse.ts';
import { latin1, untilNul, type Call } from './call.ts';
import type { Command } from './command.ts';
import type { Arguments } from '../request/request.ts';
import { isSecretArgument, REDACTED } from './secret-arguments.ts';

const NAME_SHOWN_MAX = 128;

/**
 * @param container the table's entry for the first argument
 * @returns undefined after an error reply: the command is unknown, or its arity is wrong
 */
export function resolve(call: Call, container: Command | undefined): Command | undefined {
  const command = container === undefined ? undefined : subcommandOf(call, container);
  if (container === undefined || command === undefined) {
    if (container !== undefined) call.fail(unknownSubcommand(call, container));
    else refuseUnknown(call);
    return undefined;
  }
  if (command.takes(call.count)) return command;
  reject(call, command, `ERR wrong number of arguments for '${command.fullName}' command`);
  return undefined;
}

export function subcommandOf(call: Arguments, container: Command): Command | undefined {
  if (container.isPlain) return container;
  if (container.subcommands.size === 0 || (call.count < 2 && container.run !== undefined)) {
    return container;
  }
  return call.count < 2 ? container : container.subcommands.get(call.word(1));
}

/** The name is kept for the error of `EXEC`, which is all that many client libraries show. */
function refuseUnknown(call: Call): void {
  const name = shownText(call.head(0, NAME_SHOWN_MAX));
  const { transaction } = call.session;
  if (transaction !== undefined) transaction.unknownCommand ??= name;
  call.fail(unknownCommand(call, name));
}

function unknownCommand(call: Call, name: string): string {
  let shown = '';
  for (let i = 1; i < call.count && shown.length < NAME_SHOWN_MAX; i++) {
    const lengthMax = NAME_SHOWN_MAX - shown.length;
    const start = call.starts[i];
    const end = Math.min(call.ends[i], start + lengthMax);
    const text = isSecretArgument(call, i) ? REDACTED : latin1(call.bytes, start, end);
    shown += `'${shownText(text)}' `;
  }
  return `ERR unknown command '${name}', with args beginning with: ${shown}`;
}

function unknownSubcommand(call: Call, container: Command): string {
  const name = shownText(call.head(1, NAME_SHOWN_MAX));
  return `ERR unknown subcommand '${name}'. Try ${container.spec.name.toUpperCase()} HELP.`;
}

export function shownText(text: string): string {
  return untilNul(text.slice(0, NAME_SHOWN_MAX));
}
