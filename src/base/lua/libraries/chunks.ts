/** `load` and `loadstring`, which compile code at run time. */
import { OutputBuffer } from '../../runtime/index.ts';
import { LUA_TYPE } from '../heap.ts';
import type { LuaFunction, LuaMachine } from '../machine.ts';

const PIECES_BYTES = 1024;
/** Errors show at most 80 bytes of a chunk name. The default name is the whole source. */
const NAME_BYTES_MAX = 4096;

const nameOf = (bytes: Uint8Array): string =>
  Buffer.from(bytes.subarray(0, NAME_BYTES_MAX)).toString('latin1');

export function chunkFunctions(lua: LuaMachine): Readonly<Record<string, LuaFunction>> {
  const loaded = (isLoaded: boolean): number => (isLoaded ? 1 : problem());
  /** Returns nil and the error on top of the stack. */
  const problem = (): number => {
    lua.pushNil();
    lua.insert(-2);
    return 2;
  };
  const hasName = (count: number): boolean => count > 1 && lua.typeOf(2) !== LUA_TYPE.nil;

  return {
    loadstring: (count) => {
      lua.checkString(1);
      return lua.loadStringThen(1, nameOf(lua.stringBytes(hasName(count) ? 2 : 1)), loaded);
    },
    load: (count) => {
      const name = hasName(count) ? nameOf(lua.stringBytes(2)) : '=(load)';
      lua.checkType(1, LUA_TYPE.function);
      const program = new OutputBuffer(PIECES_BYTES);
      /** Takes the reader's result. Returns undefined if more is to be read. */
      const take = (isRead: boolean): number | undefined => {
        if (!isRead) return problem();
        const type = lua.typeOf(-1);
        const piece = lua.bytes(-1);
        const isEnd = type === LUA_TYPE.nil || (type === LUA_TYPE.string && piece.length === 0);
        if (isEnd) return lua.loadThen(program.view(), name, loaded);
        if (type !== LUA_TYPE.string && type !== LUA_TYPE.number) {
          lua.pushText('reader function must return a string');
          return problem();
        }
        lua.charge(piece.length);
        lua.checkMemory(program.length + piece.length);
        program.append(piece);
        lua.top = -2;
        return undefined;
      };
      const read = (): number => {
        for (;;) {
          lua.pushCopy(1);
          const isRead = lua.start(0);
          if (isRead === undefined) {
            return lua.calls.continueWith((status) => take(lua.isFine(status)) ?? read());
          }
          const results = take(isRead);
          if (results !== undefined) return results;
        }
      };
      return read();
    },
  };
}
