/** Parses and validates a scenario file. Errors name the line and the field. */
import { parseQuoted } from '../quoted-values.ts';
import { isRecord, type Raw, type Source } from '../scenario-source.ts';
import { problemsOf } from './checks.ts';
import { fieldsAt } from './json-schema.ts';
import { serviceFileSchema, type ServiceFile } from './schema.ts';

/** A scenario, with the mapping that it was read from. */
export interface ReadServiceFile {
  readonly service: ServiceFile;
  readonly raw: Raw;
}

/**
 * Current names of protections in shipped scenarios, by the former name that `--without` accepts.
 */
const FORMER_NAMES: ReadonlyMap<string, readonly string[]> = new Map([
  ['leases', ['fencing', 'fill-leases']],
]);

/**
 * @param without the name of a protection to disable
 * @param root a mapping to read instead of the file's content
 * @throws {ScenarioFileError}
 */
export function readServiceFile(
  source: Source,
  without?: string,
  root = source.root(),
): ReadServiceFile {
  const whole = readAs(source, root, []);
  // Validate every protection's overrides, even if this run does not use them.
  for (const name of Object.keys(whole.service.without)) lay(source, whole, name);
  if (without === undefined) return whole;
  const names = Object.keys(whole.service.without);
  const name = [without, ...(FORMER_NAMES.get(without) ?? [])].find((each) => names.includes(each));
  if (name === undefined) {
    const known = names.length === 0 ? 'names none' : `has ${names.join(', ')}`;
    return source.fail(
      ['without'],
      `there is no protection '${without}' to disable: the file ${known}`,
    );
  }
  return lay(source, whole, name);
}

function lay(source: Source, { service, raw }: ReadServiceFile, name: string): ReadServiceFile {
  return readAs(source, overlay(raw, service.without[name]), ['without', name]);
}

/** @param layer the path of the overrides that were applied, for error positions */
function readAs(source: Source, raw: Raw, layer: readonly PropertyKey[]): ReadServiceFile {
  const placeOf = (path: readonly PropertyKey[]): readonly PropertyKey[] =>
    layer.length > 0 && source.has([...layer, ...path]) ? [...layer, ...path] : path;
  const parsed = parseQuoted(serviceFileSchema, raw);
  if (!parsed.success) {
    const { path } = parsed.error.issues[0];
    const prefix = placeOf(path).slice(0, placeOf(path).length - path.length);
    return source.failBy(parsed.error, prefix, raw, fieldsAt);
  }
  if (parsed.data.manifest !== undefined) {
    source.fail(placeOf(['manifest']), 'cannot be read here: pass its text to scenario()');
  }
  const problems = Array.from(problemsOf(parsed.data), ({ path, message }) => ({
    path: placeOf(path),
    message,
  }));
  if (problems.length > 0) source.failAll(problems);
  return { service: parsed.data, raw: parsed.raw };
}

/** Merges mappings recursively. `null` removes a field, and any other value replaces it. */
export function overlay(under: Raw, over: Raw): Raw {
  const merged: Record<string, unknown> = { ...under };
  for (const [name, value] of Object.entries(over)) {
    const before = merged[name];
    if (value === null) delete merged[name];
    else merged[name] = isRecord(value) ? overlay(isRecord(before) ? before : {}, value) : value;
  }
  return merged;
}
