/** The JSON Schema of a scenario file, for editors and for suggesting field names. */
import { z } from 'zod';
import { isRecord, type Raw } from '../scenario-source.ts';
import { serviceFileSchema } from './schema.ts';

export function serviceFileJsonSchema(): Raw {
  const schema = z.toJSONSchema(serviceFileSchema, { io: 'input', unrepresentable: 'any' });
  return { title: 'A scenario of cachectl', ...schema };
}

/** The names of the fields that a value at `path` of the file `root` may have. */
export function fieldsAt(path: readonly PropertyKey[], root: unknown): readonly string[] {
  let schema: unknown = serviceFileJsonSchema();
  let value = root;
  for (const key of path) {
    value = isRecord(value) || Array.isArray(value) ? Reflect.get(value, key) : undefined;
    schema = chosen(childOf(schema, key), value);
  }
  return isRecord(schema) && isRecord(schema['properties'])
    ? Object.keys(schema['properties'])
    : [];
}

function childOf(schema: unknown, key: PropertyKey): unknown {
  if (!isRecord(schema)) return undefined;
  const { properties, additionalProperties, items } = schema;
  if (typeof key === 'number') return items;
  return isRecord(properties) && typeof key === 'string' && key in properties
    ? properties[key]
    : additionalProperties;
}

/** Selects the `oneOf` alternative whose `do` matches the value. */
function chosen(schema: unknown, value: unknown): unknown {
  if (!isRecord(schema) || !Array.isArray(schema['oneOf'])) return schema;
  return schema['oneOf'].find((form: unknown) => {
    const properties = isRecord(form) ? form['properties'] : undefined;
    const kind = isRecord(properties) ? properties['do'] : undefined;
    return isRecord(kind) && isRecord(value) && kind['const'] === value['do'];
  });
}
