/** Reads the documents of one or more files as one manifest. */
import { formatPlace, Problems, type Path, type Place } from './problems.ts';
import { documentSchema, MANIFEST_VERSION, type ConfigSpec, type TenantSpec } from './schema.ts';
import { isMapping, readDocuments, type SourceDocument } from './yaml-source.ts';

export interface ManifestFile {
  /** For messages, and the base of relative paths. */
  readonly name: string;
  readonly text: string;
}

export interface Manifest {
  /** Undefined: no document has this section, so it is not pruned either. */
  readonly tenants: ReadonlyMap<string, TenantSpec> | undefined;
  readonly configs: ReadonlyMap<string, ConfigSpec> | undefined;
  /** Where a field is, or else the nearest field that contains it. */
  placeOf(path: Path): Place;
}

/** @throws {CachectlError} `ERR_CACHECTL_CONFIG_FILE` with file and line of each problem */
export function parseManifest(files: readonly [ManifestFile, ...ManifestFile[]]): Manifest {
  const problems = new Problems();
  /** By `tenants/NAME` and `configs/NAME`. */
  const sources = new Map<string, SourceDocument>();
  let tenants: Map<string, TenantSpec> | undefined;
  let configs: Map<string, ConfigSpec> | undefined;

  function add<T>(all: Map<string, T>, section: string, own: typeof all, source: SourceDocument) {
    for (const [name, spec] of own) {
      const path = [section, name];
      const first = sources.get(path.join('/'))?.placeOf(path);
      if (first !== undefined) {
        problems.add(source.placeOf(path), path, `duplicate of ${formatPlace(first)}`);
        continue;
      }
      sources.set(path.join('/'), source);
      all.set(name, spec);
    }
  }

  for (const { name: file, text } of files) {
    const before = sources.size + problems.count;
    for (const source of readDocuments(file, text, problems).map(withoutEnvelope)) {
      const document = checkDocument(source, problems);
      if (document?.tenants)
        add((tenants ??= new Map<string, TenantSpec>()), 'tenants', document.tenants, source);
      if (document?.configs)
        add((configs ??= new Map<string, ConfigSpec>()), 'configs', document.configs, source);
    }
    // Most likely the step that was to write it has failed.
    if (sources.size + problems.count === before) {
      problems.add({ file, line: 1 }, [], 'the file declares no tenant and no config document');
    }
  }
  problems.throwIfAny();
  const start = { file: files[0].name, line: 1 };
  const placeOf = (path: Path) => sources.get(path.slice(0, 2).join('/'))?.placeOf(path) ?? start;
  return { tenants, configs, placeOf };
}

/** `cachectl manifest -o json` and `-o yaml` print the document inside the CLI's envelope. */
function withoutEnvelope(source: SourceDocument): SourceDocument {
  const { value } = source;
  if (!isMapping(value) || value['kind'] !== 'Manifest' || !('data' in value)) return source;
  return { value: value['data'], placeOf: (path) => source.placeOf(['data', ...path]) };
}

function checkDocument(source: SourceDocument, problems: Problems) {
  const report = (path: Path, message: string) => problems.add(source.placeOf(path), path, message);
  const version = isMapping(source.value) ? source.value['version'] : undefined;
  if (typeof version === 'number' && version > MANIFEST_VERSION) {
    report(['version'], `this release reads version ${MANIFEST_VERSION} only: upgrade cachectl`);
    return undefined;
  }
  const { data, error } = documentSchema.safeParse(source.value);
  for (const issue of error?.issues ?? []) {
    const path = issue.path.map(String);
    if (issue.code !== 'unrecognized_keys') report(path, issue.message);
    else {
      const messages = issue.message.split('\n');
      for (const [at, key] of issue.keys.entries()) report([...path, key], messages[at]);
    }
  }
  return data;
}
