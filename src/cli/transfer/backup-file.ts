/**
 * The backup of a tenant: a tar archive of a JSON index, which describes the namespaces, and an RDB file
 * for each. One file can be replaced atomically, and `tar` extracts files that Redis loads.
 *
 * Reference: the ustar format of POSIX `pax`, with GNU's binary sizes from 8 GiB on.
 */
import { z } from 'zod';
import { CachectlError } from '../../model/errors.ts';
import type { NamedFile } from '../../tools/transfer/index.ts';
import type { Output } from './files.ts';
import type { NamespaceSettings } from './tenant-access.ts';

const INDEX = 'backup.json';
const INDEX_BYTES_MAX = 16 * 1024 * 1024;
const VERSION = 1;
const BLOCK = 512;
/** Offsets in a header. */
const AT = { mode: 100, uid: 108, gid: 116, size: 124, time: 136, sum: 148, type: 156, magic: 257 };
const OCTAL_SIZE_LIMIT = 8 ** 11;

export interface BackedUpNamespace extends NamespaceSettings {
  readonly file: NamedFile;
}

export class BackupWriter {
  readonly #output: Output;
  readonly #timeMs: number;
  #position = 0;

  constructor(output: Output, timeMs: number) {
    this.#output = output;
    this.#timeMs = timeMs;
  }

  /** @param fill writes the RDB file of the namespace with this index */
  async write(
    tenant: string,
    namespaces: readonly NamespaceSettings[],
    fill: (index: number, write: (bytes: Uint8Array) => void) => Promise<void>,
  ): Promise<void> {
    const index = JSON.stringify({ version: VERSION, tenant, namespaces }, undefined, 2);
    await this.#member(INDEX, () => this.#append(Buffer.from(`${index}\n`)));
    for (const [at, { name }] of namespaces.entries()) {
      await this.#member(`${name}.rdb`, () => fill(at, (bytes) => this.#append(bytes)));
    }
    this.#append(Buffer.alloc(2 * BLOCK));
  }

  async #member(name: string, fill: () => Promise<void> | void): Promise<void> {
    const start = this.#position;
    this.#append(Buffer.alloc(BLOCK));
    await fill();
    const size = this.#position - start - BLOCK;
    this.#append(Buffer.alloc(padded(size) - size));
    this.#output.overwrite(headerOf(name, size, this.#timeMs), start);
  }

  #append(bytes: Uint8Array): void {
    this.#output.append(bytes);
    this.#position += bytes.length;
  }
}

const padded = (size: number): number => Math.ceil(size / BLOCK) * BLOCK;

/** The checksum's own field counts as spaces. */
const checksumOf = (header: Buffer): number =>
  header.reduce((sum, byte, at) => sum + (at >= AT.sum && at < AT.type ? 0x20 : byte), 0);

function headerOf(name: string, size: number, timeMs: number): Buffer {
  const header = Buffer.alloc(BLOCK);
  const octal = (value: number, at: number, digits: number): number =>
    header.write(value.toString(8).padStart(digits, '0'), at);
  header.write(name);
  octal(0o600, AT.mode, 7);
  octal(0, AT.uid, 7);
  octal(0, AT.gid, 7);
  if (size < OCTAL_SIZE_LIMIT) octal(size, AT.size, 11);
  else {
    header[AT.size] = 0x80;
    header.writeUIntBE(size, AT.time - 6, 6);
  }
  octal(Math.floor(timeMs / 1000), AT.time, 11);
  header.write('0', AT.type);
  header.write(['ustar', '00'].join('\0'), AT.magic);
  octal(checksumOf(header), AT.sum, 7);
  return header;
}

/** Undefined if the header is invalid. */
function memberAt(file: NamedFile, position: number): NamedFile | undefined {
  const header = file.read(position, BLOCK);
  const text = (start: number, end: number): string =>
    header.toString('latin1', start, end).split('\0')[0];
  if (header.length < BLOCK || !text(AT.magic, BLOCK).startsWith('ustar')) return undefined;
  if (Number.parseInt(text(AT.sum, AT.type), 8) !== checksumOf(header)) return undefined;
  const size =
    header[AT.size] === 0x80
      ? header.readUIntBE(AT.time - 6, 6)
      : Number.parseInt(text(AT.size, AT.time), 8);
  if (!(size >= 0)) return undefined;
  return {
    name: text(0, AT.mode).replace(/^\.\//, ''),
    size,
    read: (at, length) =>
      file.read(position + BLOCK + at, Math.max(0, Math.min(length, size - at))),
  };
}

export const isBackup = (file: NamedFile): boolean => memberAt(file, 0) !== undefined;

/** @throws {CachectlError} unless it has a file for each of its namespaces */
export async function readBackup(file: NamedFile): Promise<BackedUpNamespace[]> {
  const members = new Map<string, NamedFile>();
  for (let position = 0, member; (member = memberAt(file, position)) !== undefined;) {
    if (position + BLOCK + member.size <= file.size) members.set(member.name, member);
    position += BLOCK + padded(member.size);
  }
  const failure = (problem: string): CachectlError =>
    new CachectlError('ERR_CACHECTL_FAILED', `${file.name} ${problem}`, {
      hint: 'Use a complete file of `cachectl export --all-namespaces`.',
    });
  const index = members.get(INDEX);
  if (index === undefined) throw failure(`is a tar archive without a complete ${INDEX}`);
  const namespaces = namespacesIn(index.read(0, INDEX_BYTES_MAX).toString());
  if (namespaces === undefined)
    throw failure(`has a ${INDEX} that is damaged, or of a later release`);
  return namespaces.map((namespace) => {
    const member = members.get(`${namespace.name}.rdb`);
    if (member === undefined) {
      throw failure(`is truncated or damaged: it lacks the namespace '${namespace.name}'`);
    }
    return { ...namespace, file: { ...member, name: `${file.name} (${member.name})` } };
  });
}

function namespacesIn(text: string): NamespaceSettings[] | undefined {
  const namespace = z.strictObject({
    name: z.string().regex(/^[a-z\d][\w-]{0,62}$/),
    oneShard: z.boolean(),
    maxMemoryBytes: z.int().positive().optional(),
  });
  const schema = z.object({ version: z.literal(VERSION), namespaces: z.array(namespace).min(1) });
  try {
    return schema.parse(JSON.parse(text)).namespaces;
  } catch {
    return undefined;
  }
}
