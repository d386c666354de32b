/** The tokens among the secrets of `init`: `NAME-token`, and during a rotation `NAME-token.next` or `.previous`. */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { CachectlError } from '../../model/errors.ts';
import { random } from '../../base/runtime/node/random.ts';
import { replaceFile } from '../tls/certificate-directory.ts';
import type { Token, TokenName, Tokens } from './tokens.ts';

const SECRET_BYTES = 24;

export const newSecret = (): string => Buffer.from(random.bytes(SECRET_BYTES)).toString('hex');

export class TokenFiles {
  readonly #folder: string;

  constructor(folder: string) {
    this.#folder = folder;
  }

  pathOf(name: TokenName, suffix: '' | '.next' | '.previous' = ''): string {
    return join(this.#folder, `${name}-token${suffix}`);
  }

  /** @throws {CachectlError} `ERR_CACHECTL_NOT_FOUND` */
  all(): Tokens {
    const peer = existsSync(this.pathOf('peer')) ? this.read('peer') : undefined;
    return {
      admin: this.read('admin'),
      peer,
      join: this.read('join'),
      metrics: this.read('metrics'),
    };
  }

  /** @throws {CachectlError} `ERR_CACHECTL_NOT_FOUND` */
  read(name: TokenName): Token {
    const [current, next, previous] = (['', '.next', '.previous'] as const).map((suffix) => {
      const path = this.pathOf(name, suffix);
      return existsSync(path) ? readFileSync(path, 'utf8').trim() : undefined;
    });
    if (current !== undefined)
      return { current, next: next === current ? undefined : next, previous };
    const hint = 'Pass the directory that `cachectl init` wrote as --dir.';
    throw new CachectlError('ERR_CACHECTL_NOT_FOUND', `${this.pathOf(name)} does not exist`, {
      hint,
    });
  }

  /** In this order, an interruption loses no token that is in use. */
  write(name: TokenName, { current, next, previous }: Token): void {
    for (const [suffix, text] of [
      ['.previous', previous],
      ['', current],
      ['.next', next],
    ] as const) {
      if (text === undefined) rmSync(this.pathOf(name, suffix), { force: true });
      else replaceFile(this.pathOf(name, suffix), `${text}\n`, 0o600);
    }
  }
}
