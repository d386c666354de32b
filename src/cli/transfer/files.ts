/** The files of `import` and `export`. */
import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { CachectlError } from '../../model/errors.ts';
import { decodeText } from '../../model/text.ts';
import { syncDirectoryOf } from '../sync-directory.ts';
import type { NamedFile } from '../../tools/transfer/index.ts';
import { toCachectlError } from '../failure.ts';

const MANIFEST = '.manifest';
const MANIFEST_BYTES_MAX = 1024 * 1024;

const failure = (message: string, hint?: string): CachectlError =>
  new CachectlError('ERR_CACHECTL_FAILED', message, hint === undefined ? {} : { hint });

/** Opens an RDB file, an AOF, or the parts of an AOF by its directory or manifest. */
export function openInput(path: string, stack: DisposableStack): NamedFile[] {
  const stats = fs.statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) {
    // A URL without its scheme can contain a password.
    const name = path.replace(/^.*@(?=[^/]*:\d+$)/, '');
    throw new CachectlError('ERR_CACHECTL_NOT_FOUND', `file '${name}' not found`, {
      hint: 'Specify an RDB file, an AOF or its directory, or a URL such as redis://HOST:6379.',
    });
  }
  const manifest = stats.isDirectory() ? manifestIn(path) : path;
  if (manifest.endsWith(MANIFEST)) return partsOf(manifest).map((part) => openFile(part, stack));
  const file = openFile(path, stack);
  if (file.size === 0) throw failure(`${path} is empty`);
  if (
    /\.\d+\.(?:base\.(?:rdb|aof)|incr\.aof)$/.test(path) &&
    manifestsIn(dirname(path)).length > 0
  ) {
    throw failure(`${path} is only one part of an AOF`, `Import its directory: ${dirname(path)}`);
  }
  return [file];
}

function manifestsIn(directory: string): string[] {
  const names = fs.existsSync(directory) ? fs.readdirSync(directory) : [];
  return names
    .filter((name) => name.endsWith(MANIFEST) && !name.startsWith('temp-'))
    .map((name) => join(directory, name));
}

function manifestIn(directory: string): string {
  const found = [directory, join(directory, 'appendonlydir')].flatMap((it) => manifestsIn(it));
  if (found.length === 1) {
    // Either can be stale, and modification times do not survive a copy.
    const isSnapshot = (name: string) => name.endsWith('.rdb') && !name.endsWith('.base.rdb');
    const snapshot = fs.readdirSync(directory).find((name) => isSnapshot(name));
    if (snapshot === undefined) return found[0];
    throw failure(
      `the directory ${directory} has both an AOF and an RDB file`,
      `Specify ${found[0]} if the server runs with appendonly yes, and otherwise ${join(directory, snapshot)}.`,
    );
  }
  const count = found.length === 0 ? 'no AOF manifest' : 'several AOF manifests';
  throw failure(`the directory ${directory} has ${count}`, 'Specify a manifest or an RDB file.');
}

/** Lines are pairs, such as `file appendonly.aof.1.base.rdb seq 1 type b`. */
function partsOf(manifest: string): string[] {
  if (fs.statSync(manifest).size > MANIFEST_BYTES_MAX) throw failure(`${manifest} is too large`);
  const parts: Record<string, string[]> = { b: [], i: [], h: [] };
  for (const [index, line] of decodeText(fs.readFileSync(manifest)).split('\n').entries()) {
    if (/^\s*(?:#|$)/.test(line)) continue;
    const words = (line.match(/"(?:\\.|[^"\\])*"|\S+/g) ?? []).map((word) => unquoted(word));
    const valueOf = (field: string) =>
      words.find((_, at) => at % 2 === 1 && words[at - 1] === field);
    const [name, type = ''] = [valueOf('file'), valueOf('type')];
    if (name === undefined || name !== basename(name) || !Object.hasOwn(parts, type)) {
      throw failure(`${manifest}: line ${index + 1} is invalid`);
    }
    parts[type].push(join(dirname(manifest), name));
  }
  const files = [...parts['b'], ...parts['i']];
  const missing = files.find((file) => !fs.existsSync(file));
  if (missing !== undefined) {
    throw failure(
      `the AOF is incomplete: ${manifest} lists ${basename(missing)}, which is missing`,
      'Copy the whole directory again, while no AOF rewrite is running.',
    );
  }
  if (files.length === 0) throw failure(`${manifest} lists no files`);
  return files;
}

/** Redis quotes a name with spaces, and escapes each byte outside ASCII. */
function unquoted(word: string): string {
  if (!word.startsWith('"')) return word;
  const bytes = word
    .slice(1, -1)
    .replaceAll(/\\(x[\da-f]{2}|.)/g, (_, escaped: string) =>
      escaped.length === 1 ? escaped : String.fromCodePoint(Number(`0${escaped}`)),
    );
  return Buffer.from(bytes, 'latin1').toString();
}

function openFile(name: string, stack: DisposableStack): NamedFile {
  if (!fs.statSync(name).isFile()) {
    throw failure(`${name} is not a regular file`, 'It is read twice, so save it to disk first.');
  }
  const descriptor = stack.adopt(fs.openSync(name, 'r'), fs.closeSync);
  return {
    name,
    size: fs.fstatSync(descriptor).size,
    read(position, length) {
      const bytes = Buffer.allocUnsafe(length);
      let filled = 0;
      for (let count = -1; count !== 0 && filled < length; filled += count) {
        count = fs.readSync(descriptor, bytes, filled, length - filled, position + filled);
      }
      return bytes.subarray(0, filled);
    },
  };
}

/** Whether the output file exists. */
export function checkOutput(path: string): boolean {
  const stats = fs.statSync(path, { throwIfNoEntry: false });
  if (path === '-' || stats?.isFile() === false) throw failure(`${path} is not a regular file`);
  if (!fs.existsSync(dirname(path))) throw failure(`the directory ${dirname(path)} does not exist`);
  return stats !== undefined;
}

export interface Output {
  readonly append: (bytes: Uint8Array) => void;
  /** Replaces bytes that were already appended. */
  readonly overwrite: (bytes: Uint8Array, position: number) => void;
}

/** The file gets its name only when it is complete and synced. Only its owner can read it. */
export async function writeAtomically(
  path: string,
  fill: (output: Output) => Promise<void>,
): Promise<void> {
  const partial = `${path}.${process.pid}.partial`;
  using stack = new DisposableStack();
  const descriptor = stack.adopt(fs.openSync(partial, 'wx', 0o600), fs.closeSync);
  stack.defer(() => fs.rmSync(partial, { force: true }));
  try {
    await fill({
      append: (bytes) => fs.writeFileSync(descriptor, bytes),
      overwrite(bytes, position) {
        for (let at = 0; at < bytes.length;) {
          at += fs.writeSync(descriptor, bytes, at, bytes.length - at, position + at);
        }
      },
    });
    fs.fsyncSync(descriptor);
    fs.renameSync(partial, path);
  } catch (thrown) {
    const { code, message, hint, cause } = toCachectlError(thrown);
    const advice = hint === undefined ? {} : { hint };
    throw new CachectlError(code, `${path} was not written: ${message}`, { cause, ...advice });
  }
  syncDirectoryOf(path);
}
