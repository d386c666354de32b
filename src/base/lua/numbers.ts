/** Number conversions and formatting as in C on Redis' platforms, where a `long` has 64 bits. */

const INT_END = 2 ** 31;
const LONG_END = 2 ** 63;

/** Truncates. Out-of-range values become `LONG_MIN`, as on x86-64. */
export function toLong(value: number): bigint {
  const isHeld = value >= -LONG_END && value < LONG_END;
  return isHeld ? BigInt(Math.trunc(value)) : -(2n ** 63n);
}

/** Converts to `unsigned long`. Negative values wrap. */
export function toUnsignedLong(value: number): bigint {
  if (!(value >= LONG_END)) return BigInt.asUintN(64, toLong(value));
  return value < LONG_END * 2 ? BigInt(value) : 0n;
}

/** The lower half of a `long`. */
export function toInt(value: number): number {
  if (Math.abs(value) < INT_END) return Math.trunc(value) | 0;
  return Number(BigInt.asIntN(32, toLong(value)));
}

/** Its sign shows only when it is formatted. */
export const NEGATIVE_NAN = new Float64Array(Uint32Array.of(0, 0xfff8_0000).buffer)[0];

const double = new Float64Array(1);
const halves = new Int32Array(double.buffer);

function hasMinus(value: number): boolean {
  double[0] = value;
  return halves[1] < 0;
}

const [PLUS, MINUS, POINT, ZERO, LOWER_E, LOWER_X] = [0x2b, 0x2d, 0x2e, 0x30, 0x65, 0x78];
const TO_LOWER = 0x20;
const BILLION = 1e9;
/** Enough to tell an exact half from a number near it. */
const FRACTION_DIGITS_MAX = 100;
/** The powers of ten that a double holds exactly. */
const POWERS = Float64Array.from({ length: 23 }, (_, power) => Number(`1e${power}`));
/** The maximum output of `putNumber` and `putInteger`. */
export const NUMBER_BYTES_MAX = 24;
/** The precision with which Lua formats numbers. */
export const LUA_DIGITS = 14;

/** Writes a safe integer, and returns where it ends. 0 has no sign. */
export function putInteger(bytes: Uint8Array, start: number, value: number): number {
  let at = start;
  if (value < 0) bytes[at++] = MINUS;
  const size = Math.abs(value);
  if (size < BILLION) return putDigits(bytes, at, size | 0, digitCount(size | 0));
  const high = Math.floor(size / BILLION) | 0;
  at = putDigits(bytes, at, high, digitCount(high));
  return putDigits(bytes, at, (size - high * BILLION) | 0, 9);
}

function digitCount(size: number): number {
  let count = 1;
  for (let limit = 10; count < 9 && size >= limit; limit = (limit * 10) | 0) count++;
  return count;
}

function putDigits(bytes: Uint8Array, start: number, size: number, count: number): number {
  let rest = size;
  for (let at = start + count - 1; at >= start; at--) {
    const tens = (rest / 10) | 0;
    bytes[at] = ZERO + rest - tens * 10;
    rest = tens;
  }
  return start + count;
}

/** Writes a number as C's `%.Ng` does, for up to 14 digits, and returns where it ends. */
export function putNumber(bytes: Uint8Array, start: number, value: number, digits: number): number {
  const size = Math.abs(value);
  if (size < POWERS[digits] && Math.floor(size) === size && size !== 0) {
    return putInteger(bytes, start, value);
  }
  let at = start;
  if (hasMinus(value)) bytes[at++] = MINUS;
  if (size === 0) return putInteger(bytes, at, 0);
  if (!Number.isFinite(size)) {
    bytes.set(Buffer.from(size === Infinity ? 'inf' : 'nan'), at);
    return at + 3;
  }
  const exponent = Math.floor(Math.log10(size));
  const shift = digits - 1 - exponent;
  if (Math.abs(shift) < POWERS.length) {
    // The error is below 0.01, so it rounds like the exact value unless it is close to a half.
    const scaled = shift < 0 ? size / POWERS[-shift] : size * POWERS[shift];
    const whole = Math.round(scaled);
    const isInRange = scaled >= POWERS[digits - 1] && whole < POWERS[digits];
    if (isInRange && Math.abs(scaled - whole) < 0.48)
      return layOut(bytes, at, whole, exponent, digits);
  }
  return putExactly(bytes, at, size, digits);
}

/** JavaScript rounds an exact half up, and C to the even digit. */
function putExactly(bytes: Uint8Array, at: number, size: number, digits: number): number {
  const exact = size.toExponential(FRACTION_DIGITS_MAX);
  const isRoundedDown = /^[02468]50*e/.test(exact.replace('.', '').slice(digits - 1));
  const [mantissa, power] = (isRoundedDown ? exact : size.toExponential(digits - 1)).split('e');
  const whole = Number(mantissa.replace('.', '').slice(0, digits));
  return layOut(bytes, at, whole, Number(power), digits);
}

const significant = new Uint8Array(NUMBER_BYTES_MAX);

/** @param whole the significant digits; the first has the weight 10^`exponent` */
function layOut(
  bytes: Uint8Array,
  start: number,
  whole: number,
  exponent: number,
  digits: number,
): number {
  let count = putInteger(significant, 0, whole);
  while (significant[count - 1] === ZERO) count--;
  const isScientific = exponent < -4 || exponent >= digits;
  const beforePoint = isScientific ? 1 : exponent + 1;
  let at = start;
  if (beforePoint <= 0) bytes[at++] = ZERO;
  for (let index = Math.min(0, beforePoint); index < Math.max(count, beforePoint); index++) {
    if (index === beforePoint) bytes[at++] = POINT;
    bytes[at++] = index < 0 ? ZERO : significant[index];
  }
  if (!isScientific) return at;
  bytes[at++] = LOWER_E;
  bytes[at++] = exponent < 0 ? MINUS : PLUS;
  const power = Math.abs(exponent);
  return putDigits(bytes, at, power, power < 100 ? 2 : 3);
}

/** Fast path for parsing decimal numbers of up to 22 characters without an exponent. */
export class DecimalReader {
  value = 0;

  /**
   * Returns the end offset; -1 if the text is not such a number, or may continue in another
   * notation. The text must end with a non-digit.
   */
  read(bytes: Uint8Array, start: number): number {
    const isNegative = bytes[start] === MINUS;
    const first = isNegative ? start + 1 : start;
    let point = -1;
    let whole = 0;
    let at = first;
    for (; at - first < POWERS.length; at++) {
      const digit = bytes[at] - ZERO;
      if (digit >= 0 && digit <= 9) whole = whole * 10 + digit;
      else if (bytes[at] === POINT && point === -1 && at > first) point = at;
      else break;
    }
    if (at === first || at - first === POWERS.length) return -1;
    const next = bytes[at] | TO_LOWER;
    if (next === LOWER_E || next === LOWER_X) return -1;
    // One division of exact numbers rounds correctly.
    let size = point === -1 ? whole : whole / POWERS[at - point - 1];
    if (whole > Number.MAX_SAFE_INTEGER) {
      let text = '';
      for (let from = first; from < at; from++) text += String.fromCharCode(bytes[from]);
      size = Number(text);
    }
    this.value = isNegative ? -size : size;
    return at;
  }
}
