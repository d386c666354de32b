/** Loads the secrets that a manifest refers to. No message contains a secret. */
import { few } from '../../model/index.ts';
import type { Manifest } from './parse.ts';
import { Problems, type Path } from './problems.ts';
import type { SecretSource } from './schema.ts';

/** The stored hash is cheap to compute, so it does not protect a secret that can be guessed. */
const ADVISED_LENGTH_MIN = 16;
const LENGTH_MAX = 512;

/** The key of a secret: the name with which a client logs in. */
export const loginOf = (tenant: string, user: string | null = null): string =>
  user === null ? tenant : `${tenant}:${user}`;

/**
 * @param read returns the text of a file or variable, or throws an error that says why it cannot
 * @returns the secrets by login
 * @throws {CachectlError} `ERR_CACHECTL_CONFIG_FILE` with file and line of each problem
 */
export function resolveSecrets(
  manifest: Manifest,
  read: (source: SecretSource, manifestFile: string) => string,
): { readonly secrets: ReadonlyMap<string, string>; readonly warnings: readonly string[] } {
  const problems = new Problems();
  const secrets = new Map<string, string>();
  const load = (login: string, path: Path, source: SecretSource | undefined): void => {
    if (source === undefined) return;
    const place = manifest.placeOf(path);
    try {
      const secret = read(source, place.file).replace(/[\r\n]+$/, '');
      const fault = faultIn(secret);
      if (fault === undefined) secrets.set(login, secret);
      else problems.add(place, path, `${source.file ?? source.env} ${fault}`);
    } catch (error) {
      problems.add(place, path, error instanceof Error ? error.message : String(error));
    }
  };
  for (const [tenant, { secret, users }] of manifest.tenants ?? []) {
    load(loginOf(tenant), ['tenants', tenant, 'secret'], secret);
    for (const [name, user] of users) {
      load(loginOf(tenant, name), ['tenants', tenant, 'users', name, 'secret'], user.secret);
    }
  }
  problems.throwIfAny();
  const short = [...secrets].filter(([, { length }]) => length < ADVISED_LENGTH_MIN);
  const logins = few(short.map(([login]) => login));
  const warning = `secrets shorter than ${ADVISED_LENGTH_MIN} characters are easy to guess: ${logins}`;
  return { secrets, warnings: short.length === 0 ? [] : [warning] };
}

function faultIn(secret: string): string | undefined {
  if (secret.trim() === '') return 'is empty';
  if (/[\r\n]/.test(secret)) return 'has more than one line';
  if (secret !== secret.trim()) return 'begins or ends with a space';
  return secret.length > LENGTH_MAX ? `has more than ${LENGTH_MAX} characters` : undefined;
}
