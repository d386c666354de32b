/**
 * Refuses the database files of `node:sqlite`, which writes them without `node:fs`. A database in
 * memory, or one that is only read, is allowed.
 */
import process from 'node:process';
import { context, fieldOf, invoke, objectOf, Patches } from './context.ts';
import type { Sandbox } from './sandbox.ts';

const INSTEAD = 'Use `:memory:`, or `origin` as the database';
/** An empty name gives a private database, which is deleted when it is closed. */
const HARMLESS = /^(?:|:memory:|file::memory:(?:\?.*)?|file:.*[?&]mode=(?:memory|ro)(?:&.*)?)$/;
const STORED_PRAGMA = /^(?:journal_mode|user_version|application_id)$/i;
/** The codes of SQLite's authorizer. */
const SQLITE = {
  ok: 0,
  deny: 1,
  delete: 9,
  insert: 18,
  pragma: 19,
  update: 23,
  attach: 24,
  alter: 26,
};

/** The databases that have an authorizer: ours, or the service's own. */
const authorized = new WeakSet<object>();
/** Those with the service's own. */
const foreign = new WeakSet<object>();

/** The database of each statement, also of those that were made before a run. */
const owners = new WeakMap<object, unknown>();

const sqlite = loadQuietly();
const methodsOf = (name: string): object => objectOf(fieldOf(fieldOf(sqlite, name), 'prototype'));

// Node.js never updates the ES exports of this module, so these are wrapped from the import on.
patchExports(new Patches());

function patchExports(patches: Patches): void {
  const methods = methodsOf('DatabaseSync');
  const prepare = fieldOf(methods, 'prepare');
  patches.define(methods, 'prepare', {
    writable: true,
    value(this: unknown, ...args: unknown[]): unknown {
      const statement = invoke(prepare, args, this);
      owners.set(objectOf(statement), this);
      return statement;
    },
  });
  patches.intercept(sqlite, 'DatabaseSync', ({ sandbox, args: [path, options], real }) => {
    if (HARMLESS.test(nameOf(path)) || fieldOf(options, 'readOnly') === true) return real();
    throw refusal(sandbox, path);
  });
  patches.intercept(sqlite, 'backup', ({ sandbox, args: [, path] }) => {
    throw refusal(sandbox, path);
  });
}

/** Checks the statements of databases that were opened before the run, or by an earlier named import. */
export function patchSqlite(patches: Patches): void {
  const methods = methodsOf('DatabaseSync');
  for (const name of ['exec', 'prepare', 'createTagStore']) {
    patches.intercept(methods, name, ({ self, real }) => {
      if (!authorized.has(objectOf(self))) watch(self);
      return real();
    });
  }
  for (const name of ['run', 'get', 'all', 'iterate']) {
    patches.intercept(methodsOf('StatementSync'), name, ({ self, real }) => {
      const database = owners.get(objectOf(self));
      // SQLite authorizes a statement as it prepares it, and prepares it again after this.
      if (database !== undefined && isOnFile(database) && !foreign.has(objectOf(database)))
        watch(database);
      return real();
    });
  }
  patches.intercept(methods, 'setAuthorizer', ({ self, real }) => {
    const result = real();
    authorized.add(objectOf(self));
    foreign.add(objectOf(self));
    return result;
  });
}

const isOnFile = (database: unknown): boolean =>
  fieldOf(database, 'isOpen') === true &&
  invoke(fieldOf(database, 'location'), [], database) !== null;

function watch(database: unknown): void {
  const location = invoke(fieldOf(database, 'location'), [], database);
  const authorize = (action: number, subject: string | null, value: unknown, schema: unknown) => {
    const sandbox = context.getStore();
    // `VACUUM INTO` attaches its target.
    const file = action === SQLITE.attach ? (subject ?? 'of an ATTACH') : (location ?? '');
    if (sandbox === undefined || HARMLESS.test(nameOf(file))) return SQLITE.ok;
    if (!mayWrite(action, subject ?? '', value, schema)) return SQLITE.ok;
    refusal(sandbox, file);
    return SQLITE.deny;
  };
  invoke(fieldOf(database, 'setAuthorizer'), [authorize], database);
  foreign.delete(objectOf(database));
}

function mayWrite(action: number, subject: string, value: unknown, schema: unknown): boolean {
  if (action === SQLITE.attach || action === SQLITE.alter) return true;
  if (action === SQLITE.pragma) return value !== null && STORED_PRAGMA.test(subject);
  // SQLite also announces this update for a query of a virtual table.
  if (action === SQLITE.update) return schema === 'main' && subject !== 'sqlite_master';
  return schema === 'main' && (action === SQLITE.insert || action === SQLITE.delete);
}

const nameOf = (path: unknown): string =>
  path instanceof Uint8Array ? Buffer.from(path).toString() : String(path);

const refusal = (sandbox: Sandbox, path: unknown): Error =>
  sandbox.escape(`the SQLite file ${nameOf(path)}`, INSTEAD);

/** Some versions of Node.js warn that the module is experimental, also if no service uses it. */
function loadQuietly(): object {
  const quiet = new Patches();
  quiet.define(process, 'emitWarning', { value: () => {} });
  try {
    return objectOf(process.getBuiltinModule('node:sqlite'));
  } finally {
    quiet.restore();
  }
}
