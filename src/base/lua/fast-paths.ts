/**
 * Prologues that replace the interpreter's conversions between numbers and strings, which its C
 * library does slowly. Without them, a token bucket script takes 1.55 times the CPU time.
 *
 * The function indexes and the address are those of the build that `instrumented.ts` accepts.
 */
import { call, int, isEqual, local, returns, when, type Code } from './instructions.ts';

/** Unused system call imports, reused to reach our number conversions. */
export const READ_NUMBER_IMPORT = '__syscall_dup3';
export const WRITE_NUMBER_IMPORT = '__syscall_unlinkat';
const FUNCTION = Object.freeze({
  readNumberImport: 12,
  writeNumberImport: 15,
  luaO_str2d: 347,
  sprintf: 498,
});
/** The address of the text `%.14g`. */
const NUMBER_FORMAT = 3715;

/** `luaO_str2d(text, result)` */
const reading = when(call(FUNCTION.readNumberImport, local(0), local(1), int(0)), returns(int(1)));

/** `sprintf(text, format, arguments)` */
const writing = when(
  isEqual(local(1), int(NUMBER_FORMAT)),
  returns(call(FUNCTION.writeNumberImport, local(0), local(2), int(0))),
);

/** By the index of the function. */
export const FAST_PATHS: ReadonlyMap<number, Code> = new Map([
  [FUNCTION.luaO_str2d, reading],
  [FUNCTION.sprintf, writing],
]);
