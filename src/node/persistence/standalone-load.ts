/** Loads the saved data of a standalone node, before it serves. */
import { formatSize } from '../../model/index.ts';
import { MEMORY_BYTES_MAX, type Domain, type Engine } from '../../engine/index.ts';
import { invariant, SystemError } from '../../base/runtime/index.ts';
import type { Databases } from '../exec/index.ts';
import type { NodeSettings } from '../settings.ts';
import type { DataFileReader } from './data-file.ts';
import type { Head } from './file-format.ts';
import { RecordLoader } from './record-loader.ts';

/** The code of an error that other settings would fix. */
const DOES_NOT_FIT = 'ENOMEM';

export interface StandaloneNode {
  readonly engine: Engine;
  readonly databases: Databases;
  readonly defaultDomain: Domain;
  readonly settings: Pick<NodeSettings, 'policy'>;
}

export interface LoadedKeys {
  readonly loaded: number;
  /** Keys dropped for lack of memory. */
  readonly dropped: number;
}

/** After an error the node is empty. */
export function loadStandalone(
  node: StandaloneNode,
  head: Head,
  reader: DataFileReader,
  done: (error: SystemError | undefined, keys: LoadedKeys) => void,
): void {
  const { engine, databases, defaultDomain, settings } = node;
  const { memoryBytes } = engine;
  invariant(defaultDomain.items === 0, 'saved data would overwrite newer keys');
  const mayDrop = defaultDomain.evictsAnyKey;
  // Data that fit before must fit again, even if it used the headroom or was packed tighter.
  if (!mayDrop && memoryBytes >= head.memoryBytes) {
    engine.setMemoryBytes(Math.min(MEMORY_BYTES_MAX, 2 * memoryBytes));
  }
  let missingDatabase: number | undefined;
  const loader = new RecordLoader({
    engine,
    asCopies: false,
    domainOf: (number) => {
      const domain = databases.find({ namespace: undefined }, number);
      if (typeof domain !== 'string') return domain;
      missingDatabase = number;
      return undefined;
    },
  });
  if (memoryBytes >= head.memoryBytes) loader.prepare(head);
  const take = (payload: Uint8Array): SystemError | undefined => {
    const fault = loader.load(payload);
    if (fault !== undefined) return fault;
    if (missingDatabase !== undefined) {
      const message = `it has keys in database ${missingDatabase}, and --databases is ${databases.count}`;
      return new SystemError(DOES_NOT_FIT, message);
    }
    if (loader.withoutRoom === 0 || mayDrop) return undefined;
    const sizes = `it was saved with --memory ${formatSize(head.memoryBytes)} and does not fit in ${formatSize(memoryBytes)}`;
    return new SystemError(
      DOES_NOT_FIT,
      `${sizes}, and the policy ${settings.policy} cannot evict it`,
    );
  };
  reader.readRest(take, (error) => {
    loader.finish();
    let loaded = 0;
    for (const domain of databases.default.values()) {
      if (error !== undefined) engine.flush(domain);
      loaded += domain.items;
    }
    engine.setMemoryBytes(memoryBytes);
    done(error, { loaded, dropped: loader.loaded + loader.withoutRoom - loaded });
  });
}
