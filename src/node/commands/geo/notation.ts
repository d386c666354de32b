/** Positions, distances and units in requests and replies. Parsers return undefined on error. */
import { writeArrayHeader, writeBulkText, type RespVersion } from '../../../base/resp/index.ts';
import type { OutputBuffer } from '../../../base/runtime/index.ts';
import type { Call } from '../../exec/call.ts';
import { parseScore, scoreIn } from '../collections/scores.ts';
import type { Shape } from './areas.ts';
import { LATITUDE_MAX, LONGITUDE_MAX, type Position } from './geohash.ts';

const UNITS = Object.entries({ m: 1, km: 1000, ft: 0.3048, mi: 1609.34 });

export interface MeasuredShape extends Shape {
  /** The unit of the request, which is also that of the reply. */
  readonly unitMeters: number;
}

export function positionIn(call: Call, at: number): Position | undefined {
  const longitude = scoreIn(call, at);
  const latitude = Number.isNaN(longitude) ? NaN : scoreIn(call, at + 1);
  if (Number.isNaN(latitude)) return undefined;
  if (isOnEarth(longitude, latitude)) return { longitude, latitude };
  call.fail(
    `ERR invalid longitude,latitude pair ${sixDecimals(longitude)},${sixDecimals(latitude)}`,
  );
  return undefined;
}

const isOnEarth = (longitude: number, latitude: number): boolean =>
  Math.abs(longitude) <= LONGITUDE_MAX && Math.abs(latitude) <= LATITUDE_MAX;

/** As C's `%f`. */
function sixDecimals(value: number): string {
  if (value < 0 || Object.is(value, -0)) return `-${sixDecimals(-value)}`;
  if (value === Infinity) return 'inf';
  return Number.isInteger(value) ? `${BigInt(value)}.000000` : value.toFixed(6);
}

export function unitMetersIn(call: Call, at: number): number | undefined {
  const unit = UNITS.find(([name]) => call.is(at, name));
  if (unit === undefined) call.fail('ERR unsupported unit provided. please use M, KM, FT, MI');
  return unit?.[1];
}

/** A radius and a unit, or a width, a height and a unit. */
export function shapeIn(call: Call, at: number, isBox: boolean): MeasuredShape | undefined {
  const names = isBox ? ['width', 'height'] : ['radius'];
  const sizes = names.map((_, index) => parseScore(call, at + index));
  const invalid = sizes.findIndex(Number.isNaN);
  if (invalid !== -1 || sizes.some((size) => size < 0)) {
    const negative = `${isBox ? 'height or width' : 'radius'} cannot be negative`;
    call.fail(`ERR ${invalid === -1 ? negative : `need numeric ${names[invalid]}`}`);
    return undefined;
  }
  const unitMeters = unitMetersIn(call, at + sizes.length);
  if (unitMeters === undefined) return undefined;
  const [width, height = width] = sizes.map((size) => (size * unitMeters) / sizes.length);
  return { isBox, halfWidthMeters: width, halfHeightMeters: height, unitMeters };
}

export function writeDistance(out: OutputBuffer, distance: number): void {
  writeBulkText(out, distance.toFixed(4));
}

/** With 17 decimals, as Redis 7.2 and Valkey write them. */
export function writePosition(out: OutputBuffer, position: Position, version: RespVersion): void {
  writeArrayHeader(out, 2);
  for (const degrees of [position.longitude, position.latitude]) {
    const text = degrees.toFixed(17).replace(/\.?0+$/, '');
    if (version === 2) writeBulkText(out, text);
    else out.append(Buffer.from(`,${text}\r\n`));
  }
}
