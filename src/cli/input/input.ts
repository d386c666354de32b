/** What commands read that people or other commands have written. */
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { decodeText } from '../../model/text.ts';

/** @param path `-`: standard input, to its end, however slowly that comes */
export async function readInput(path: string): Promise<string> {
  return decodeText(path === '-' ? await buffer(process.stdin) : await readFile(path));
}
