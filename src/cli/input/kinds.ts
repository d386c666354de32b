/** The kinds of value that settings and flags have: how each is parsed, formatted and described. */
import { resolve } from 'node:path';
import { CachectlError } from '../../model/errors.ts';
import { ADDRESS_FORM, formatAddress, parseAddress } from '../../model/quantities.ts';
import type { Kind } from '../../model/setting-kinds.ts';
import type { Address } from '../../base/runtime/index.ts';

export { count, duration, size, type Kind, type Range } from '../../model/setting-kinds.ts';

export const choice = <T extends string>(values: readonly T[]): Kind<T> => ({
  label: values.join('|'),
  form: `one of ${values.join(', ')}`,
  parse: (text) => values.find((value) => value.toLowerCase() === text.trim().toLowerCase()),
  format: (value) => value,
});

const ANSWERS = new Map([
  ...['yes', 'true', 'on', '1'].map((text) => [text, true] as const),
  ...['no', 'false', 'off', '0'].map((text) => [text, false] as const),
]);

export const yesOrNo: Kind<boolean> = {
  label: 'yes|no',
  form: 'yes or no',
  parse: (text) => ANSWERS.get(text.trim().toLowerCase()),
  format: (value) => (value ? 'yes' : 'no'),
};

export const word = (form: string, pattern: RegExp): Kind<string> => ({
  label: '<word>',
  form,
  parse: (text) => (pattern.test(text) ? text : undefined),
  format: (value) => value,
});

const SCOPE = /^(\*|[a-z0-9][a-z0-9_-]{0,62}(\/[a-z0-9][a-z0-9_-]{0,62})?)$/;

export const namespaceList: Kind<readonly string[]> = {
  label: '<namespaces>',
  form: "a comma-separated list of TENANT or TENANT/NAMESPACE, or '*' for all",
  parse: (text) => {
    const scopes = text.split(',').map((scope) => scope.trim());
    return scopes.every((scope) => SCOPE.test(scope)) ? scopes : undefined;
  },
  format: (scopes) => scopes.join(','),
};

export const filePath: Kind<string> = {
  ...word('a path of at most 4096 characters', /^[^\0]{1,4096}$/),
  label: '<file>',
};

export const socketMode: Kind<number> = {
  label: '<mode>',
  form: 'permissions in octal, such as 770',
  parse: (text) => (/^0*[0-7]{1,3}$/.test(text) ? Number.parseInt(text, 8) : undefined),
  format: (mode) => mode.toString(8),
};

export const address: Kind<Address> = {
  label: '<host:port>',
  form: ADDRESS_FORM,
  parse: parseAddress,
  format: formatAddress,
};

/** A path is told from an address by its slash. */
export const addressOrSocket: Kind<Address> = {
  label: '<host:port>',
  form: `${ADDRESS_FORM}, or a socket's path such as './node.sock'`,
  parse: (text) =>
    /^[^\s:]*\/[^\s:]+$/.test(text) ? { host: resolve(text), port: 0 } : parseAddress(text),
  format: formatAddress,
};

/** An HTTP or HTTPS URL without credentials. */
export const webAddress: Kind<string> = {
  label: '<url>',
  form: 'a URL such as http://127.0.0.1:4318',
  parse: (text) => (/^https?:\/\/[^\s@]+$/.test(text) && URL.canParse(text) ? text : undefined),
  format: (value) => value,
};

/** A comma-separated list of one or more addresses. */
export const addresses: Kind<readonly Address[]> = {
  label: '<host:port,…>',
  form: `${ADDRESS_FORM}, or a comma-separated list of them`,
  parse: (text) => {
    const all = text.split(',').map((part) => parseAddress(part));
    const found = all.filter((each) => each !== undefined);
    return found.length === all.length ? found : undefined;
  },
  format: (all) => all.map((each) => address.format(each)).join(','),
};

/** @param shown the value, unless it is a secret. */
export function badValue(place: string, shown: string | undefined, form: string): CachectlError {
  const what = shown === undefined ? 'has a value that' : `is '${shown}', which`;
  return new CachectlError('ERR_CACHECTL_VALUE', `${place} ${what} is not ${form}`);
}
