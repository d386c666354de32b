/** `math.random` as POSIX `lrand48`, so that a seed gives the same sequence as in Redis. */
import type { LuaFunction, LuaMachine } from '../machine.ts';

const FACTOR = 0x5_deec_e66dn;
const SUMMAND = 11n;
/** The low 16 bits of a freshly seeded state. */
const SEED_TAIL = 0x330en;
const RANGE = 0x7fff_ffff;

export interface RandomLibrary {
  readonly functions: Readonly<Record<string, LuaFunction>>;
  /** Undoes a script's `randomseed`. */
  forget(): void;
}

export function randomLibrary(lua: LuaMachine): RandomLibrary {
  let state = SEED_TAIL;
  /** The state before the script's first `randomseed`. */
  let stateBefore: bigint | undefined;
  const draw = (): number => {
    state = BigInt.asUintN(48, state * FACTOR + SUMMAND);
    return (Number(state >> 17n) % RANGE) / RANGE;
  };
  return {
    forget: () => {
      state = stateBefore ?? state;
      stateBefore = undefined;
    },
    functions: {
      random: (count) => {
        const share = draw();
        if (count === 0) {
          lua.pushNumber(share);
          return 1;
        }
        if (count > 2) lua.failHere('wrong number of arguments');
        const first = count === 1 ? 1 : lua.checkInt(1);
        const last = lua.checkInt(count);
        if (first > last) lua.badArgument(count, 'interval is empty');
        lua.pushNumber(Math.floor(share * (last - first + 1)) + first);
        return 1;
      },
      randomseed: () => {
        const seed = BigInt.asUintN(32, BigInt(lua.checkInt(1)));
        stateBefore ??= state;
        state = (seed << 16n) | SEED_TAIL;
        return 0;
      },
    },
  };
}
