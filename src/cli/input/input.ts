/** Reads text from a file or from standard input. */
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { decodeText } from '../../model/text.ts';

/** @param path `-` reads standard input to its end, without a timeout */
export async function readInput(path: string): Promise<string> {
  return decodeText(path === '-' ? await buffer(process.stdin) : await readFile(path));
}
