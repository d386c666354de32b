/**
 * Whether this Node has the internals that `src/base/runtime/node/stream-binding.ts` needs. They are not
 * a public API, so a later Node may lack them.
 */
const HANDLE_MEMBERS = [
  'useUserBuffer',
  'readStart',
  'readStop',
  'writeBuffer',
  'writev',
  'writeQueueSize',
];
const STREAM_MEMBERS = ['WriteWrap', 'streamBaseState', 'kReadBytesOrError', 'kLastWriteWasAsync'];

export function hasStreamBinding() {
  /** @type {(name: string) => { TCP: { prototype: object } }} */
  const load = Reflect.get(process, 'binding');
  try {
    const stream = load.call(process, 'stream_wrap');
    const { TCP } = load.call(process, 'tcp_wrap');
    return (
      STREAM_MEMBERS.every((name) => name in stream) &&
      HANDLE_MEMBERS.every((name) => name in TCP.prototype)
    );
  } catch {
    return false;
  }
}
