/**
 * One epoll set for all sockets of this stack. libuv still does the waiting: it watches the set's own
 * descriptor. All ready sockets are served in one callback, which also ends the turn.
 */
import { getSystemErrorName } from 'node:util';
import { SystemError } from '../../../ports.ts';
import { asTurn } from '../../clock.ts';
import { allocate, c, epollWait, ffi, lastErrno, lib } from './library.ts';

export const READABLE = 0x1;
export const WRITABLE = 0x4;
/** `EPOLLERR` and `EPOLLHUP`. The next read or write finds the cause. */
const BROKEN = 0x8 | 0x10;
const EPOLL = { add: 1, remove: 2, change: 3, closeOnExec: 0x8_0000 } as const;
const UV = { poll: 8, readable: 1 } as const;
const EVENTS_MAX = 1024;
/** `struct epoll_event`, in words. It is packed only on x86-64. */
const [EVENT_WORDS, DATA_WORD] = process.arch === 'x64' ? [3, 1] : [4, 2];

export interface Watcher {
  /** @param events `READABLE` and `WRITABLE`; may include one that is no longer watched */
  onReady(events: number): void;
}

const tick: unknown = Reflect.get(process, '_tickCallback');
if (typeof tick !== 'function') throw new Error('process._tickCallback is missing');
/** Node.js runs promise reactions only after its own callbacks. */
const runMicrotasks = (): void => void Reflect.apply(tick, process, []);

const ready = allocate(4 * EVENT_WORDS * EVENTS_MAX);
const readyWords = new Int32Array(ready.buffer);
const change = allocate(4 * EVENT_WORDS);
const changeWords = new Int32Array(change.buffer);
/** By descriptor. */
const watchers: Array<Watcher | undefined> = [];
let watched = 0;

const set = c.epoll_create1(EPOLL.closeOnExec);
if (set < 0) throw failureOf('epoll_create1');
const handle = allocate(Number(c.uv_handle_size(UV.poll))).at;
const isStarted =
  c.uv_poll_init(ffi.getCurrentEventLoop(), handle, set) === 0 &&
  c.uv_poll_start(handle, UV.readable, lib.registerCallback(onPoll)) === 0;
if (!isStarted) throw new Error('libuv cannot watch an epoll set');
c.uv_unref(handle);

/** The failure of the system call that has just returned. */
export function failureOf(call: string, errno = lastErrno()): SystemError {
  const code = errno > 0 ? getSystemErrorName(-errno) : 'EIO';
  return new SystemError(code, `${call} ${code}`);
}

/**
 * Changes the events of a descriptor. They must be 0 before it is closed. Like a socket of Node.js,
 * a watched one keeps the process alive.
 */
export function watch(
  fd: number,
  before: number,
  events: number,
  watcher: Watcher,
): SystemError | undefined {
  changeWords[0] = events;
  changeWords[DATA_WORD] = fd;
  const operation = before === 0 ? EPOLL.add : events === 0 ? EPOLL.remove : EPOLL.change;
  if (c.epoll_ctl(set, operation, fd, change.at) !== 0 && events !== 0) {
    return failureOf('epoll_ctl');
  }
  while (watchers.length <= fd) watchers.push(undefined);
  watchers[fd] = events === 0 ? undefined : watcher;
  if (before === 0 && watched++ === 0) c.uv_ref(handle);
  if (events === 0 && --watched === 0) c.uv_unref(handle);
  return undefined;
}

function serveReady(): void {
  const count = epollWait(set, ready.at, EVENTS_MAX, 0);
  for (let at = 0; at < count * EVENT_WORDS; at += EVENT_WORDS) {
    const events = readyWords[at];
    watchers[readyWords[at + DATA_WORD]]?.onReady(events & BROKEN ? READABLE | WRITABLE : events);
  }
}

/** An exception must not reach C. It becomes an uncaught one, as from any other callback. */
function onPoll(): void {
  try {
    asTurn(serveReady);
  } catch (error) {
    queueMicrotask(throwing(error));
  }
  try {
    runMicrotasks();
  } catch (error) {
    setImmediate(throwing(error));
  }
}

const throwing = (error: unknown) => (): never => {
  throw error;
};
