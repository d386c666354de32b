/**
 * YAML documents as plain values that remember their lines.
 *
 * The library's own checks for duplicate keys and aliases take quadratic time, so they are done
 * here. Keys are taken as written: a tenant named `007` keeps its zeros.
 */
import { isAlias, isMap, isNode, isScalar, isSeq, LineCounter, parseAllDocuments } from 'yaml';
import type { YAMLMap } from 'yaml';
import { yamlErrorText } from '../../model/yaml-errors.ts';
import type { Path, Place, Problems } from './problems.ts';

const MERGE_KEY = '<<';

export interface SourceDocument {
  readonly value: unknown;
  /** Where a field is, or else the nearest field that contains it. */
  placeOf(path: Path): Place;
}

export const isMapping = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Leaves out empty documents, and those with syntax errors, which it adds to `problems`. */
export function readDocuments(file: string, text: string, problems: Problems): SourceDocument[] {
  const lineCounter = new LineCounter();
  const placeAt = (offset: number): Place => ({ file, line: lineCounter.linePos(offset).line });
  // Pretty errors would quote the source, in which somebody may have put a secret.
  const options = { lineCounter, uniqueKeys: false, prettyErrors: false };
  // Concatenated files have a BOM before each document.
  const source = text.replaceAll(/^\uFEFF/gm, '');
  return [...parseAllDocuments(source, options)].flatMap(({ contents, errors, warnings }) => {
    const [error] = [...errors, ...warnings];
    if (error !== undefined) {
      problems.add(placeAt(error.pos[0]), [], yamlErrorText(error.message));
      return [];
    }
    const reader = new DocumentReader(placeAt, problems);
    const value = reader.valueOf(contents, []);
    if (value === null) return [];
    const start = placeAt(contents?.range[0] ?? 0);
    return [{ value, placeOf: (path: Path) => reader.placeOf(value, path) ?? start }];
  });
}

class DocumentReader {
  readonly #placeAt: (offset: number) => Place;
  readonly #problems: Problems;
  readonly #anchors = new Map<string, unknown>();
  /** Where the keys of each mapping are. */
  readonly #places = new Map<unknown, Map<string, Place>>();

  constructor(placeAt: (offset: number) => Place, problems: Problems) {
    this.#placeAt = placeAt;
    this.#problems = problems;
  }

  placeOf(value: unknown, [key, ...rest]: Path): Place | undefined {
    const place = this.#places.get(value)?.get(key);
    if (place === undefined || !isMapping(value)) return undefined;
    return this.placeOf(value[key], rest) ?? place;
  }

  valueOf(node: unknown, path: Path): unknown {
    if (isAlias(node)) {
      if (!this.#anchors.has(node.source)) {
        this.#problems.add(this.#start(node), path, `no anchor &${node.source} before this alias`);
      }
      return this.#anchors.get(node.source) ?? null;
    }
    let value: unknown = null;
    if (isScalar(node)) value = node.value;
    else if (isSeq(node)) value = node.items.map((item) => this.valueOf(item, path));
    else if (isMap(node)) value = this.#mappingOf(node, path);
    if (isNode(node) && node.anchor !== undefined) this.#anchors.set(node.anchor, value);
    return value;
  }

  #mappingOf(node: YAMLMap, path: Path): object {
    const values = new Map<string, unknown>();
    const places = new Map<string, Place>();
    for (const { key, value } of node.items) {
      const place = this.#start(isNode(key) ? key : node);
      const name = isScalar(key) ? key.source : undefined;
      const first = name === undefined ? undefined : places.get(name);
      if (name === undefined || name === '__proto__') {
        this.#problems.add(place, path, 'this key is not a valid name');
      } else if (first !== undefined) {
        this.#problems.add(place, [...path, name], `duplicate of line ${first.line}`);
      } else {
        places.set(name, place);
        values.set(name, this.valueOf(value, [...path, name]));
      }
    }
    this.#merge(values, places, path);
    const mapping = Object.fromEntries(values);
    this.#places.set(mapping, places);
    return mapping;
  }

  /** `<<: *base` supplies the fields that the mapping does not have itself. */
  #merge(values: Map<string, unknown>, places: Map<string, Place>, path: Path): void {
    const place = places.get(MERGE_KEY);
    if (place === undefined) return;
    const bases = [values.get(MERGE_KEY)].flat();
    values.delete(MERGE_KEY);
    for (const base of bases) {
      if (!isMapping(base)) {
        this.#problems.add(place, path, `${MERGE_KEY} needs a mapping`);
        continue;
      }
      for (const [name, value] of Object.entries(base)) {
        if (values.has(name)) continue;
        values.set(name, value);
        places.set(name, this.placeOf(base, [name]) ?? place);
      }
    }
  }

  #start(node: { readonly range?: readonly number[] | null | undefined }): Place {
    return this.#placeAt(node.range?.[0] ?? 0);
  }
}
