/** Stores the record of the last import into each namespace, in the user's state directory. */
import { hash } from 'node:crypto';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { statePath } from '../../base/runtime/node/run-record.ts';
import { ImportRecord } from '../../tools/transfer/index.ts';
import { writeAtomically } from './files.ts';

export class RecordFile {
  readonly #path: string;

  /** @param identity of a namespace: see `TenantAccess.identityOf` */
  constructor(identity: string) {
    this.#path = statePath(`import-${hash('sha256', identity).slice(0, 32)}.record`);
  }

  /** Undefined if there is none that can be read. */
  read(): ImportRecord | undefined {
    try {
      return ImportRecord.decode(readFileSync(this.#path));
    } catch {
      return undefined;
    }
  }

  /** Call it before the first write, so that an import that fails leaves no outdated record. */
  remove(): void {
    if (this.read() !== undefined) rmSync(this.#path);
  }

  /** Returns a warning if it cannot be written. */
  async write(record: ImportRecord): Promise<string | undefined> {
    try {
      mkdirSync(dirname(this.#path), { recursive: true });
      await writeAtomically(this.#path, ({ append }) => Promise.resolve(record.encode(append)));
      return undefined;
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      return `cannot record the copied keys, so export --live will keep those that are deleted before it starts: ${reason}`;
    }
  }
}
