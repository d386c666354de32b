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

export class RandomSequence {
  #state: bigint;

  constructor(seed = 0) {
    this.#state = (BigInt.asUintN(32, BigInt(seed)) << 16n) | SEED_TAIL;
  }

  /** From 0 to below 1. */
  draw(): number {
    this.#state = BigInt.asUintN(48, this.#state * FACTOR + SUMMAND);
    return (Number(this.#state >> 17n) % RANGE) / RANGE;
  }
}

/** @param shared the sequence of scripts that set no seed */
export function randomLibrary(lua: LuaMachine, shared: RandomSequence): RandomLibrary {
  let sequence = shared;
  return {
    forget: () => void (sequence = shared),
    functions: {
      random: (count) => {
        const share = sequence.draw();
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
        sequence = new RandomSequence(lua.checkInt(1));
        return 0;
      },
    },
  };
}
