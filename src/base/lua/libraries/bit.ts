/** `bit`: 32-bit operations, compatible with Lua BitOp. */
import type { LuaFunction, LuaMachine } from '../machine.ts';
import type { HostSteps } from '../suspension/call-stack.ts';

type Join = (one: number, other: number) => number;

const HEX_DIGITS = 8;

/** Adding this to a number leaves its low 32 integer bits in the low half of the double. */
const SHIFT = 2 ** 52 + 2 ** 51;
const double = new Float64Array(1);
const halves = new Int32Array(double.buffer);

function toBits(value: number): number {
  double[0] = value + SHIFT;
  return halves[0];
}

export function bitLibrary(lua: LuaMachine): Readonly<Record<string, LuaFunction>> {
  const bits = (index: number): number => toBits(lua.checkNumber(index));
  const give = (value: number): number => {
    lua.pushNumber(value | 0);
    return 1;
  };
  /** An argument can be a long string, which takes a millisecond to convert. */
  function* foldInSteps(join: Join, count: number): HostSteps {
    let result = bits(1);
    for (let index = count; index > 1; index--, yield) result = join(result, bits(index));
    give(result);
  }
  const fold =
    (join: Join): LuaFunction =>
    (count) =>
      count === 2
        ? give(join(bits(1), bits(2)))
        : lua.calls.stepsThen(foldInSteps(join, count), () => 1);
  const shift =
    (by: (value: number, places: number) => number): LuaFunction =>
    () =>
      give(by(bits(1), bits(2) & 31));
  return {
    tobit: () => give(bits(1)),
    bnot: () => give(~bits(1)),
    band: fold((one, other) => one & other),
    bor: fold((one, other) => one | other),
    bxor: fold((one, other) => one ^ other),
    lshift: shift((value, places) => value << places),
    rshift: shift((value, places) => value >>> places),
    arshift: shift((value, places) => value >> places),
    rol: shift((value, places) => (value << places) | (value >>> (32 - places))),
    ror: shift((value, places) => (value >>> places) | (value << (32 - places))),
    bswap: () => {
      const value = bits(1);
      const middle = ((value >>> 8) & 0xff00) | ((value & 0xff00) << 8);
      return give((value >>> 24) | middle | (value << 24));
    },
    tohex: (count) => {
      const wanted = count > 1 ? bits(2) : HEX_DIGITS;
      const digits = Math.min(HEX_DIGITS, Math.abs(wanted));
      const text = (bits(1) >>> 0)
        .toString(16)
        .padStart(HEX_DIGITS, '0')
        .slice(HEX_DIGITS - digits);
      lua.pushText(wanted < 0 ? text.toUpperCase() : text);
      return 1;
    },
  };
}
