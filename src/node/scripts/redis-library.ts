/** The `redis` and `os` libraries of scripts. */
import { createHash } from 'node:crypto';
import {
  LUA_TYPE,
  type HostSteps,
  type LuaLibrary,
  type LuaMachine,
} from '../../base/lua/index.ts';
import { REDIS_VERSION } from '../version.ts';
import { ReplyToLua } from './reply-to-lua.ts';
import type { ScriptRequest } from './script-request.ts';
import { BYTES_AT_ONCE } from '../exec/work.ts';

/** What the libraries need from the node. */
export interface ScriptHost {
  /** The next request. Fill it in before calling `command`. */
  readonly request: ScriptRequest;
  /** The limit of one command's arguments. */
  readonly requestBytesMax: number;
  /**
   * Executes `request`. The reply is valid until the next call. Undefined: the command was suspended,
   * and the script must be too. Once it is resumed, `lateReply` has the reply.
   */
  command(): Uint8Array | undefined;
  lateReply(): Uint8Array;
  log(level: number, message: string): void;
  /** Whether the ACL allows `request`; undefined for an unknown command. */
  mayRun(): boolean | undefined;
  /** Monotonic time in seconds. */
  clockSeconds(): number;
  /** The RESP version of the replies that the script gets. Each script starts with 2. */
  respVersion: 2 | 3;
}

const WRONG_ARGUMENTS = 'ERR wrong number or type of arguments';
const NOT_TEXT = 'ERR Lua redis lib command arguments must be strings or integers';
const HASHED_BYTES = 64 * 1024;
/** Logging a byte costs as much as copying this many, and a line costs as much as this many bytes. */
const [LOGGED_PRICE, LOGGED_LINE_BYTES] = [256, 512];
/** The longest line that is logged. */
const LOGGED_BYTES_MAX = 16 * 1024;
const LOG_LEVEL_MAX = 3;
const REPL_ALL = 3;

const [MAJOR, MINOR, PATCH] = REDIS_VERSION.split('.').map(Number);

/** The `os` library has only `clock`, with which scripts can time themselves. */
export function systemLibrary(lua: LuaMachine, host: ScriptHost): LuaLibrary {
  return {
    clock: () => {
      lua.pushNumber(host.clockSeconds());
      return 1;
    },
  };
}

export function redisLibrary(lua: LuaMachine, host: ScriptHost): LuaLibrary {
  const { request } = host;
  const reply = new ReplyToLua(lua);

  const pushError = (text: string): void => {
    lua.newTable(0, 1);
    lua.pushText(text);
    lua.setField(-2, 'err');
  };
  const raise = (text: string): never => {
    pushError(text);
    return lua.raise();
  };

  const isText = (index: number): boolean => {
    const type = lua.typeOf(index);
    return type === LUA_TYPE.string || type === LUA_TYPE.number;
  };

  /** Runs the command in the arguments, pushes its reply, and calls `next` with true for an error. */
  const run = (count: number, next: (isError: boolean) => number): number => {
    if (count === 0)
      return next(refuse('ERR Please specify at least one argument for this redis lib call'));
    const bytes = request.measure(lua, count);
    if (!(bytes <= BYTES_AT_ONCE)) return withLongRequest(count, bytes, next);
    request.take(lua, count);
    return execute(next);
  };
  const problemOf = (bytes: number): string | undefined => {
    if (Number.isNaN(bytes)) return NOT_TEXT;
    if (bytes <= Math.max(BYTES_AT_ONCE, host.requestBytesMax)) return undefined;
    return `ERR request of ${bytes} bytes exceeds the limit of ${host.requestBytesMax} bytes (max-input, script-memory)`;
  };
  const withLongRequest = (
    count: number,
    bytes: number,
    next: (isError: boolean) => number,
  ): number => {
    const problem = problemOf(bytes);
    if (problem !== undefined) return next(refuse(problem));
    return lua.calls.stepsThen(request.takeInSteps(lua, count, bytes), () => execute(next));
  };
  const execute = (next: (isError: boolean) => number): number => {
    const bytes = host.command();
    return bytes === undefined ? awaitReply(next) : reply.push(bytes, next);
  };
  const awaitReply = (next: (isError: boolean) => number): number =>
    lua.calls.suspendThen(() => reply.push(host.lateReply(), next));
  const raiseError = (isError: boolean): number => (isError ? lua.raise() : 1);
  const returnError = (): number => 1;
  const refuse = (text: string): true => {
    pushError(text);
    return true;
  };
  const singleField = (field: string, change?: (text: string) => string) => (count: number) => {
    if (count !== 1 || lua.typeOf(1) !== LUA_TYPE.string) {
      pushError(WRONG_ARGUMENTS);
      return 1;
    }
    lua.newTable(0, 1);
    if (change === undefined) lua.pushCopy(1);
    else lua.pushText(change(lua.text(1)));
    lua.setField(-2, field);
    return 1;
  };
  /** The machine's memory does not grow while its script is suspended, so `text` stays valid. */
  function* hashInSteps(sha: ReturnType<typeof createHash>, text: Uint8Array): HostSteps {
    for (let at = 0; at < text.length; at += HASHED_BYTES, yield) {
      sha.update(text.subarray(at, at + HASHED_BYTES));
      lua.long.chargeCopy(HASHED_BYTES);
    }
  }
  const nothing = (): number => 0;

  return {
    LOG_DEBUG: 0,
    LOG_VERBOSE: 1,
    LOG_NOTICE: 2,
    LOG_WARNING: 3,
    REPL_NONE: 0,
    REPL_AOF: 1,
    REPL_SLAVE: 2,
    REPL_REPLICA: 2,
    REPL_ALL,
    REDIS_VERSION,
    REDIS_VERSION_NUM: MAJOR * 65_536 + MINOR * 256 + PATCH,
    call: (count) => run(count, raiseError),
    pcall: (count) => run(count, returnError),
    error_reply: singleField('err', (text) => {
      const [message] = text.replace(/^-/, '').split('\0', 1);
      return message.includes(' ') ? message : `ERR ${message}`;
    }),
    status_reply: singleField('ok'),
    sha1hex: (count) => {
      if (count !== 1) raise('ERR wrong number of arguments');
      const sha = createHash('sha1');
      const text = lua.bytes(1);
      const finish = (): number => {
        lua.pushText(sha.digest('hex'));
        return 1;
      };
      if (text.length > HASHED_BYTES) return lua.calls.stepsThen(hashInSteps(sha, text), finish);
      lua.charge(HASHED_BYTES);
      sha.update(text);
      return finish();
    },
    log: (count) => {
      if (count < 2) raise('ERR redis.log() requires two arguments or more.');
      if (!lua.isNumber(1)) raise('ERR First argument must be a number (log level).');
      const level = Math.trunc(lua.number(1));
      if (!(level >= 0 && level <= LOG_LEVEL_MAX)) raise('ERR Invalid log level.');
      const words: string[] = [];
      for (let index = 2, left = LOGGED_BYTES_MAX; index <= count && left > 0; index++) {
        if (!isText(index)) continue;
        const word = Buffer.from(lua.bytes(index).subarray(0, left)).toString('latin1');
        left -= word.length + 1;
        words.push(word);
      }
      const line = words.join(' ');
      lua.charge((LOGGED_LINE_BYTES + line.length) * LOGGED_PRICE);
      host.log(level, line);
      return 0;
    },
    setresp: (count) => {
      if (count !== 1) raise('ERR redis.setresp() requires one argument.');
      const version = Math.trunc(lua.number(1));
      if (version === 2 || version === 3) host.respVersion = version;
      else raise('ERR RESP version must be 2 or 3.');
      return 0;
    },
    // Effects are always replicated and there is no debugger, so the related calls do nothing.
    replicate_commands: () => {
      lua.pushBoolean(true);
      return 1;
    },
    acl_check_cmd: (count) => {
      if (count === 0) raise('ERR Please specify at least one argument for this redis lib call');
      const bytes = request.measure(lua, count);
      const problem = problemOf(bytes);
      if (problem !== undefined) raise(problem);
      return lua.calls.stepsThen(request.takeInSteps(lua, count, bytes), () => {
        const mayRun = host.mayRun();
        if (mayRun === undefined) raise('ERR Invalid command passed to redis.acl_check_cmd()');
        lua.pushBoolean(mayRun === true);
        return 1;
      });
    },
    set_repl: (count) => {
      if (count !== 1) raise('ERR redis.set_repl() requires one argument.');
      const flags = Math.trunc(lua.number(1));
      if (!(flags >= 0 && flags <= REPL_ALL)) {
        raise('ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.');
      }
      return 0;
    },
    debug: nothing,
    breakpoint: () => {
      lua.pushBoolean(false);
      return 1;
    },
  };
}
