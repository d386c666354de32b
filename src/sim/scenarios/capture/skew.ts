/** Zipf distributions: the key of rank `r` is used in proportion to `r ** -skew`. */

const SKEW_MAX = 2;
/** Terms beyond these are summed as an integral. */
const EXACT_TERMS = 100;
/** Samples of uniform traffic repeat keys up to this many times more often than expected. */
const NOISE = 1.3;

/** The sum of `r ** -exponent` over the ranks 1 to `keys`. */
function harmonic(keys: number, exponent: number): number {
  let sum = 0;
  for (let rank = 1; rank <= Math.min(keys, EXACT_TERMS); rank++) sum += rank ** -exponent;
  if (keys <= EXACT_TERMS) return sum;
  const [from, to, power] = [EXACT_TERMS + 0.5, keys + 0.5, 1 - exponent];
  if (Math.abs(power) < 1e-9) return sum + Math.log(to / from);
  return sum + (to ** power - from ** power) / power;
}

/** The fraction of calls that use the most popular key. */
export const hottestShare = (keys: number, skew: number): number => 1 / harmonic(keys, skew);

/** The skew, in steps of 0.05, at which two calls use the same key with this probability. */
export function fitSkew(keys: number, repeatChance: number): number {
  if (keys <= 1 || repeatChance * keys < NOISE) return 0;
  let [low, high] = [0, SKEW_MAX];
  while (high - low > 0.001) {
    const skew = (low + high) / 2;
    if (harmonic(keys, 2 * skew) / harmonic(keys, skew) ** 2 < repeatChance) low = skew;
    else high = skew;
  }
  return Math.round(low * 20) / 20;
}
