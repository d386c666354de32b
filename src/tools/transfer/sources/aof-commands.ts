/** The commands of an append-only file. */
import { CachectlError } from '../../../model/index.ts';
import { RdbReader } from '../../../base/rdb/index.ts';
import type { NamedFile } from './rdb-source.ts';

const [ARRAY, BULK, ANNOTATION, CR, LF, ZERO] = Buffer.from('*$#\r\n0');

export const isAofStart = (byte: number | undefined): boolean =>
  byte === ARRAY || byte === ANNOTATION;

/**
 * Yields each command, and those of a transaction once its `EXEC` was read. If the file ends within a
 * command or transaction, it returns where that starts.
 *
 * @throws {CachectlError} if the file is damaged
 */
export function* aofCommands(
  file: NamedFile,
  start: number,
): Generator<Buffer[], number | undefined> {
  const reader = new RdbReader(file);
  reader.seek(start);
  let transaction: { readonly start: number; readonly commands: Buffer[][] } | undefined;
  while (!reader.isAtEnd) {
    const { position } = reader;
    if (reader.peek() === ANNOTATION) {
      for (let byte = reader.byte(); byte !== LF && byte >= 0;) byte = reader.byte();
      continue;
    }
    const command = readCommand(reader);
    if (command === undefined) {
      if (reader.isCutOff) return transaction?.start ?? position;
      const message = `${file.name}: the file is damaged: the command at byte ${position} is invalid`;
      throw new CachectlError('ERR_CACHECTL_FAILED', message, {
        hint: '`redis-check-aof --fix` cuts the file off before the damage.',
      });
    }
    const name = command[0].toString('latin1', 0, 8).toUpperCase();
    if (name === 'MULTI') transaction = { start: position, commands: [] };
    else if (name === 'EXEC') {
      yield* transaction?.commands ?? [];
      transaction = undefined;
    } else if (transaction === undefined) yield command;
    else transaction.commands.push(command);
  }
  return transaction?.start;
}

function readCommand(reader: RdbReader): Buffer[] | undefined {
  const count = readHeader(reader, ARRAY);
  const command: Buffer[] = [];
  while (command.length < count) {
    const argument = reader.take(readHeader(reader, BULK));
    if (argument === undefined || reader.byte() !== CR || reader.byte() !== LF) return undefined;
    command.push(argument);
  }
  return count > 0 ? command : undefined;
}

/** NaN if it is invalid. */
function readHeader(reader: RdbReader, type: number): number {
  if (reader.byte() !== type) return NaN;
  let number = 0;
  for (let byte = reader.byte(); byte !== CR; byte = reader.byte()) {
    if (byte < ZERO || byte > ZERO + 9) return NaN;
    number = number * 10 + byte - ZERO;
  }
  return reader.byte() === LF ? number : NaN;
}
