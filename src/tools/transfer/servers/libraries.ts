/** Function libraries, as their source code. */
import { ReplyError, replyText } from '../../../base/resp/index.ts';
import { bytesOf, itemsOf } from './link.ts';
import type { Server } from './server.ts';

export function libraryName(code: Buffer): string {
  return /^#!.*?\bname=(\S+)/i.exec(code.toString('latin1', 0, 1024))?.[1] ?? '';
}

/** Empty for a server without functions. Returns the error if the server refuses to list them. */
export async function librariesOf(server: Server): Promise<Buffer[] | ReplyError> {
  const libraries = new Map<string, Buffer>();
  for (const reply of (await server.askAll('FUNCTION', 'LIST', 'WITHCODE')).values()) {
    if (reply instanceof ReplyError) return reply.text.startsWith('ERR unknown') ? [] : reply;
    for (const fields of itemsOf(reply).map((library) => itemsOf(library))) {
      const at = fields.findIndex(
        (it, index) => index % 2 === 0 && replyText(it) === 'library_code',
      );
      const code = bytesOf(fields[at + 1]);
      libraries.set(libraryName(code), code);
    }
  }
  return [...libraries.values()];
}

/** Returns the error, if a primary refuses it. */
export async function loadLibrary(server: Server, code: Buffer): Promise<ReplyError | undefined> {
  const replies = await server.askAll('FUNCTION', 'LOAD', 'REPLACE', code);
  return [...replies.values()].find((reply) => reply instanceof ReplyError);
}
