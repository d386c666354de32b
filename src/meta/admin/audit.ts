/**
 * The audit event of an operation, generated from its row in the table. `AdminService` writes it
 * for every change whose handler has not written a more specific one, so no change can be missing
 * from the log.
 */
import type { NewEvent } from '../change/index.ts';
import type { Operation } from './operation.ts';

/** Only the values in the operation's path are recorded: any other may be a secret. */
export function generatedEvent(
  { name, path }: Pick<Operation, 'name' | 'path'>,
  input: Readonly<Record<string, unknown>>,
): NewEvent {
  const inPath = Array.from(path.matchAll(/\{(\w+)\}/g), ([, field]) => field);
  const target = inPath.map((field) => String(input[field])).join('/');
  const others = Object.keys(input).filter(
    (field) => !inPath.includes(field) && input[field] !== undefined,
  );
  return {
    operation: name,
    subject: `${name.split('.')[0]} ${target}`.trimEnd(),
    message: others.length === 0 ? '' : `with ${others.join(', ')}`,
  };
}
