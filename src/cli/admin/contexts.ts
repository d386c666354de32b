/**
 * Contexts: named clusters, so that commands do not need the meta addresses each time. They are
 * stored in one file that only its user can read, since it may hold tokens.
 */
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { CachectlError } from '../../model/errors.ts';
import { suggest } from '../../model/suggest.ts';
import { isObject } from '../../base/runtime/json.ts';

export interface Context {
  /** `host:port`, comma-separated. */
  readonly meta: string;
  readonly token?: string;
  /** The peers' addresses as last reported, in the same form; the last one reached is first. */
  readonly peers?: string;
  /** The cluster's CA file, if it uses TLS. */
  readonly tlsCa?: string;
  /** The files of a client certificate for its nodes and proxies. */
  readonly tlsCert?: string;
  readonly tlsKey?: string;
}

export interface Contexts {
  /** The name of the current context. */
  readonly current: string | undefined;
  readonly contexts: Readonly<Record<string, Context>>;
}

const EMPTY: Contexts = { current: undefined, contexts: {} };

function contextsPath(environment: NodeJS.ProcessEnv = process.env): string {
  const { XDG_CONFIG_HOME: base = '' } = environment;
  // An empty variable counts as unset.
  return join(base === '' ? join(homedir(), '.config') : base, 'cachectl', 'contexts.json');
}

/** @throws {CachectlError} `ERR_CACHECTL_CONFIG_FILE` */
export function readContexts(path = contextsPath()): Contexts {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (cause) {
    if (cause instanceof Error && 'code' in cause && cause.code === 'ENOENT') return EMPTY;
    throw damaged(path, cause);
  }
  try {
    return contextsOf(JSON.parse(text));
  } catch (cause) {
    throw damaged(path, cause);
  }
}

export function writeContexts(contexts: Contexts, path = contextsPath()): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  const unfinished = `${path}.${process.pid}`;
  writeFileSync(unfinished, `${JSON.stringify(contexts, undefined, 2)}\n`, { mode: 0o600 });
  renameSync(unfinished, path);
}

/** Saves the current peer addresses of a context. A failure to write is ignored. */
export function rememberPeers(name: string, peers: string, path = contextsPath()): void {
  try {
    const { current, contexts } = readContexts(path);
    const context = Object.hasOwn(contexts, name) ? contexts[name] : undefined;
    if (context === undefined || context.peers === peers) return;
    writeContexts({ current, contexts: { ...contexts, [name]: { ...context, peers } } }, path);
  } catch {
    // The command itself succeeded. The next one uses the old addresses.
  }
}

function contextsOf(json: unknown): Contexts {
  if (!isObject(json) || !isObject(json['contexts'])) throw new Error('the file has no contexts');
  const { current } = json;
  const contexts = Object.entries(json['contexts']).map(([name, context]) => {
    if (!isObject(context)) throw new Error(`context '${name}' is not an object`);
    const { meta, token, peers, tlsCa, tlsCert, tlsKey } = context;
    if (typeof meta !== 'string') throw new Error(`context '${name}' has no meta field`);
    const more = {
      ...(typeof token === 'string' ? { token } : {}),
      ...(typeof peers === 'string' ? { peers } : {}),
      ...(typeof tlsCa === 'string' ? { tlsCa } : {}),
      ...(typeof tlsCert === 'string' && typeof tlsKey === 'string' ? { tlsCert, tlsKey } : {}),
    };
    return [name, { meta, ...more }] as const;
  });
  return {
    current: typeof current === 'string' ? current : undefined,
    contexts: Object.fromEntries(contexts),
  };
}

function damaged(path: string, cause: unknown): CachectlError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new CachectlError('ERR_CACHECTL_CONFIG_FILE', `${path}: ${reason}`, {
    hint: 'Correct the file, or remove it and add your contexts again.',
  });
}

export function noContext(name: string, known: Contexts['contexts']): CachectlError {
  const near = suggest(name, Object.keys(known));
  const hint = near === undefined ? 'See: cachectl context list' : `Did you mean '${near}'?`;
  return new CachectlError('ERR_CACHECTL_NOT_FOUND', `context '${name}' not found`, { hint });
}
