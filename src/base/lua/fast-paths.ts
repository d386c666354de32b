/**
 * Prologues for some of the interpreter's functions, which return early in the common cases. Its C
 * library is optimized for size: allocating an object, or parsing or formatting a number, takes
 * longer than all the rest of a small script.
 *
 * The function indexes and the address are those of the build that `binary.ts` accepts.
 */
import {
  add,
  all,
  bitAnd,
  call,
  doWhile,
  drop,
  int,
  isBelow,
  isEqual,
  load,
  loadLong,
  local,
  not,
  returns,
  setLocal,
  store,
  storeLong,
  subtract,
  when,
  type Code,
} from './instructions.ts';
import type { Prologue } from './metered.ts';

/** Unused system call imports, reused to reach our number conversions. */
export const READ_NUMBER_IMPORT = '__syscall_dup3';
export const WRITE_NUMBER_IMPORT = '__syscall_unlinkat';
const FUNCTION = Object.freeze({
  readNumberImport: 12,
  writeNumberImport: 15,
  l_alloc: 132,
  luaO_str2d: 347,
  sprintf: 498,
});
/** The address of the text `%.14g`. */
const NUMBER_FORMAT = 3715;

/** Small blocks are rounded up to multiples of this size, with one free list per size. */
const SIZE_STEP = 16;
const SMALL_BYTES_MAX = 192;
/** The head of the free list for size `n` is at `LISTS + n`. Static data starts at 1024. */
const LISTS = 64;
/** A free block stores the next block, and the list's total bytes from itself on. */
const FREE = Object.freeze({ next: 0, listBytes: 4 });
const LIST_BYTES_MAX = 256 * 1024;
/** Blocks above this address are not cached: they would fragment the space for large objects. */
const KEPT_ADDRESS_MAX = 8 * 1024 * 1024;

const isSmall = (size: Code): Code => isBelow(subtract(size, int(1)), int(SMALL_BYTES_MAX));
const rounded = (size: Code): Code => bitAnd(add(size, int(SIZE_STEP - 1)), int(-SIZE_STEP));

/** `l_alloc(unused, block, oldSize, newSize)`, through which Lua allocates, resizes and frees. */
function allocation(): Prologue {
  const [NEW_SIZE, OLD_SIZE, OTHER, COUNT] = [3, 2, 4, 5];
  const [block, oldSize, newSize, other, count] = [1, OLD_SIZE, NEW_SIZE, OTHER, COUNT].map(local);
  const again = (...args: Code[]): Code => call(FUNCTION.l_alloc, int(0), ...args);
  const free = [
    when(not(block), returns(int(0))),
    when(
      all(isSmall(oldSize), isBelow(block, int(KEPT_ADDRESS_MAX))),
      setLocal(OLD_SIZE, rounded(oldSize)),
      setLocal(OTHER, load(oldSize, LISTS)),
      // For an empty list this reads the zeros at address 0.
      setLocal(COUNT, load(other, FREE.listBytes)),
      when(
        isBelow(count, int(LIST_BYTES_MAX)),
        store(block, FREE.next, other),
        store(block, FREE.listBytes, add(count, oldSize)),
        store(oldSize, LISTS, block),
        returns(int(0)),
      ),
    ),
  ];
  const allocate = [
    setLocal(OTHER, load(newSize, LISTS)),
    when(other, store(newSize, LISTS, load(other, FREE.next)), returns(other)),
  ];
  const grow = [
    setLocal(OTHER, again(int(0), int(0), newSize)),
    when(not(other), returns(int(0))),
    doWhile(
      [
        storeLong(add(other, count), 0, loadLong(add(block, count))),
        setLocal(COUNT, add(count, int(8))),
      ],
      isBelow(count, oldSize),
    ),
    drop(again(block, oldSize, int(0))),
    returns(other),
  ];
  const code = [
    when(not(newSize), ...free),
    when(
      isSmall(newSize),
      setLocal(NEW_SIZE, rounded(newSize)),
      when(not(block), ...allocate),
      when(all(block, isBelow(rounded(oldSize), newSize)), ...grow),
    ),
  ];
  return { locals: 2, code: code.flat() };
}

/** `luaO_str2d(text, result)` */
const reading = when(call(FUNCTION.readNumberImport, local(0), local(1), int(0)), returns(int(1)));

/** `sprintf(text, format, arguments)` */
const writing = when(
  isEqual(local(1), int(NUMBER_FORMAT)),
  returns(call(FUNCTION.writeNumberImport, local(0), local(2), int(0))),
);

/** By the index of the function. */
export const FAST_PATHS: ReadonlyMap<number, Prologue> = new Map([
  [FUNCTION.l_alloc, allocation()],
  [FUNCTION.luaO_str2d, { locals: 0, code: reading }],
  [FUNCTION.sprintf, { locals: 0, code: writing }],
]);
