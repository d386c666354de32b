/** Finds the field of a value that JSON cannot represent, so that a message can name it. */
import { types } from 'node:util';

/** Bounds the search in large and circular values. */
const FIELDS_MAX = 100_000;

/** The type's name, where JSON refuses it or writes it as a plain object. */
function unsupportedTypeOf(value: unknown): string | undefined {
  if (typeof value === 'bigint') return 'BigInt';
  if (types.isMap(value)) return 'Map';
  if (types.isSet(value)) return 'Set';
  if (types.isRegExp(value)) return 'RegExp';
  if (types.isAnyArrayBuffer(value)) return 'ArrayBuffer';
  if (value instanceof Error) return 'Error';
  if (types.isTypedArray(value)) return value[Symbol.toStringTag];
  if (typeof value !== 'object' || value === null || Object.keys(value).length > 0)
    return undefined;
  // Built-ins such as Headers and promises have a tag, and no fields.
  const tag: unknown = Reflect.get(value, Symbol.toStringTag);
  return typeof tag === 'string' ? tag : undefined;
}

/**
 * Such as `field 'rows[].id' is of type BigInt`; undefined where there is none.
 *
 * @param only the one type to look for
 */
export function findUnsupported(root: unknown, only?: string): string | undefined {
  const fields: Array<readonly [path: string, value: unknown]> = [['', root]];
  try {
    for (const [path, value] of fields) {
      const isObject = typeof value === 'object' && value !== null;
      if (isObject && 'toJSON' in value) continue;
      const type = unsupportedTypeOf(value);
      if (type !== undefined && type === (only ?? type)) {
        return `${path === '' ? 'the value' : `field '${path}'`} is of type ${type}`;
      }
      if (!isObject || type !== undefined || fields.length > FIELDS_MAX) continue;
      for (const [name, field] of Object.entries(value)) {
        const step = Array.isArray(value) ? '[]' : `${path === '' ? '' : '.'}${name}`;
        fields.push([path + step, field]);
      }
    }
  } catch {
    // A getter has thrown: the codec reports that.
  }
  return undefined;
}
