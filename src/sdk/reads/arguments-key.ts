/**
 * The arguments of a wrapped function as text. Different arguments give different texts, and an
 * argument whose state cannot be read gives none.
 *
 * JSON values, dates and buffers are written as `JSON.stringify` writes them. As in JSON, an
 * `undefined` property counts as absent. Everything else is an object that names its kind, and so is a
 * JSON value that looks like another type. `call-names.ts` makes keys of these texts.
 */
import { types } from 'node:util';
import { CachectlError } from '../../model/errors.ts';

export const KIND = '\0kind';
export const TIMESTAMP = /(?:\d{4}|[+-]\d{6})-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z/;
const ISO_DATE = new RegExp(`^${TIMESTAMP.source}$`);
/** Private fields in a class's source: native, compiled to helpers, or kept in a `WeakMap`. */
const PRIVATE_STATE = /\.#[\p{ID_Start}_$]|PrivateField|__private|\.get\(this\)/u;

const hasPrivateStateByPrototype = new WeakMap<object, boolean>();

/** @throws {CachectlError} `ERR_CACHECTL_VALUE` if an argument cannot be encoded */
export function jsonOf(args: readonly unknown[]): string {
  try {
    return JSON.stringify(encode(args, []));
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `the arguments cannot be serialized as JSON to form a key: ${reason}`;
    const hint = 'Pass a key function to wrap.';
    throw new CachectlError('ERR_CACHECTL_VALUE', message, { cause, hint });
  }
}

/** @param parents the objects that contain the value */
function encode(value: unknown, parents: readonly object[]): unknown {
  if (value === null || typeof value === 'boolean') return value;
  if (value === undefined) return { [KIND]: 'undefined' };
  if (typeof value === 'string') return ISO_DATE.test(value) ? { [KIND]: 'string', value } : value;
  if (typeof value === 'number') {
    if (Object.is(value, -0)) return { [KIND]: '-0' };
    return Number.isFinite(value) ? value : { [KIND]: String(value) };
  }
  if (typeof value !== 'object') throw new TypeError(`they contain a ${typeof value}`);
  if (parents.includes(value)) throw new TypeError('they contain a circular reference');
  return encodeObject(value, [...parents, value]);
}

function encodeObject(value: object, parents: readonly object[]): unknown {
  const itemsOf = (items: Iterable<unknown>) => Array.from(items, (item) => encode(item, parents));
  if (Buffer.isBuffer(value)) return value.toJSON();
  if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) {
    const bytes = ArrayBuffer.isView(value)
      ? Buffer.from(value.buffer, value.byteOffset, value.byteLength)
      : Buffer.from(value);
    return { [KIND]: 'bytes', name: classNameOf(value), bytes: bytes.toString('base64') };
  }
  if (Array.isArray(value)) {
    // Indexes are listed first.
    const last = Object.keys(value).at(-1);
    if (last === undefined || /^\d+$/.test(last)) return itemsOf(value);
    return { [KIND]: 'Array', items: itemsOf(value), fields: fieldsOf(value, parents) };
  }
  const name = classNameOf(value);
  if (name === 'Date' && types.isDate(value)) return value.toJSON() ?? { [KIND]: 'Invalid Date' };
  if (name === 'RegExp' && types.isRegExp(value)) return { [KIND]: String(value) };
  if (isCollection(value)) {
    const fields = Object.keys(value).length === 0 ? undefined : fieldsOf(value, parents);
    return { [KIND]: name, items: itemsOf(value), fields };
  }
  if ('toJSON' in value && typeof value.toJSON === 'function') {
    const json = encode(Reflect.apply(value.toJSON, value, []), parents);
    return { [KIND]: 'toJSON', name, json, fields: encodableFieldsOf(value, parents) };
  }
  return encodeRecord(value, name, parents);
}

function isCollection(value: object): value is Iterable<unknown> {
  if (types.isMap(value) || types.isSet(value)) return true;
  const tag: unknown = Reflect.get(value, Symbol.toStringTag);
  return Symbol.iterator in value && (tag === 'URLSearchParams' || tag === 'Headers');
}

/** A plain object, or an instance of a class whose state is all in public fields and getters. */
function encodeRecord(value: object, name: string, parents: readonly object[]): unknown {
  const prototypes = prototypesOf(value);
  const count = Object.keys(value).length;
  const isPlain = prototypes.length === 0;
  const isOpaque = !isPlain && (count === 0 || prototypes.some(hasPrivateState));
  if (isOpaque || Reflect.ownKeys(value).length !== count) {
    throw new TypeError(`an instance of ${name} has private, non-enumerable or symbol fields`);
  }
  const fields = fieldsOf(value, parents);
  if (isPlain) {
    const isLookalike = KIND in fields || (fields['type'] === 'Buffer' && 'data' in fields);
    return isLookalike ? { [KIND]: 'Object', fields } : fields;
  }
  const getters = prototypes
    .flatMap((prototype) => Object.entries(Object.getOwnPropertyDescriptors(prototype)))
    .filter(([, descriptor]) => 'get' in descriptor)
    .map(([getter]) => encode(Reflect.get(value, getter), parents));
  return { [KIND]: 'class', name, fields, getters };
}

/** Enumerable fields, including inherited ones. */
function fieldsOf(value: object, parents: readonly object[]): Record<string, unknown> {
  const fields: Array<[string, unknown]> = [];
  for (const name in value) {
    const field: unknown = Reflect.get(value, name);
    const isMethod = typeof field === 'function' && !Object.hasOwn(value, name);
    if (field !== undefined && !isMethod) fields.push([name, encode(field, parents)]);
  }
  return Object.fromEntries(fields);
}

/** `toJSON` may omit fields that matter. Internals that cannot be encoded are left to it. */
function encodableFieldsOf(value: object, parents: readonly object[]): unknown[] {
  return Object.entries(value).flatMap(([name, field]) => {
    try {
      return [[name, encode(field, parents)]];
    } catch {
      return [];
    }
  });
}

/** The prototype chain without its root, which is `Object.prototype` of any realm, or like it. */
function prototypesOf(value: object): object[] {
  const chain: object[] = [];
  for (let at = Reflect.getPrototypeOf(value); at !== null; at = Reflect.getPrototypeOf(at)) {
    chain.push(at);
  }
  return chain.slice(0, -1);
}

function classNameOf(value: object): string {
  const constructor: unknown = Reflect.getPrototypeOf(value)?.constructor;
  return typeof constructor === 'function' ? constructor.name : 'Object';
}

/** Reflection does not list private fields, so only the source shows them. Built-ins have a tag. */
function hasPrivateState(prototype: object): boolean {
  let isPrivate = hasPrivateStateByPrototype.get(prototype);
  isPrivate ??=
    Object.hasOwn(prototype, Symbol.toStringTag) ||
    PRIVATE_STATE.test(String(prototype.constructor));
  hasPrivateStateByPrototype.set(prototype, isPrivate);
  return isPrivate;
}
