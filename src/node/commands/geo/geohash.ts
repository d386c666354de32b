/**
 * Encodes positions as sorted set scores, with Redis's encoding and earth radius. Pure.
 *
 * The map is a grid of 2^26 columns and rows. A score interleaves the bits of a column and a row,
 * so each cell of a coarser grid is one range of scores.
 */

export interface Position {
  readonly longitude: number;
  readonly latitude: number;
}

export const LONGITUDE_MAX = 180;
/** The limit of the Web Mercator projection. */
export const LATITUDE_MAX = 85.05112878;
export const LEVEL_MAX = 26;
export const EARTH_RADIUS_METERS = 6372797.560856;
export const RADIANS = Math.PI / 180;

/** Bit operators work on 32 bits, so a score is handled in two halves of 26. */
const HALF_BITS = LEVEL_MAX / 2;
const HALF = 2 ** LEVEL_MAX;
const ALPHABET = '0123456789bcdefghjkmnpqrstuvwxyz';

/** Moves each of 16 bits to twice its position. */
function spread(value: number): number {
  let bits = (value | (value << 8)) & 0x00ff00ff;
  bits = (bits | (bits << 4)) & 0x0f0f0f0f;
  bits = (bits | (bits << 2)) & 0x33333333;
  return (bits | (bits << 1)) & 0x55555555;
}

/** The inverse of `spread`, which ignores the odd bits. */
function gather(value: number): number {
  let bits = value & 0x55555555;
  bits = (bits | (bits >>> 1)) & 0x33333333;
  bits = (bits | (bits >>> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >>> 4)) & 0x00ff00ff;
  return (bits | (bits >>> 8)) & 0xffff;
}

export function interleave(column: number, row: number): number {
  const mask = (1 << HALF_BITS) - 1;
  const high = spread(column >>> HALF_BITS) * 2 + spread(row >>> HALF_BITS);
  return high * HALF + (spread(column & mask) * 2 + spread(row & mask));
}

/** The column or row of a coordinate from `-max` to `max`, among `2 ** level`. */
export const cellOf = (degrees: number, max: number, level: number): number =>
  Math.floor(((degrees + max) / (2 * max)) * (1 << level));

/** Where that column or row begins. */
export const edgeOf = (cell: number, max: number, level: number): number =>
  -max + (cell / (1 << level)) * (2 * max);

export function scoreOf({ longitude, latitude }: Position, latitudeMax = LATITUDE_MAX): number {
  return interleave(
    cellOf(longitude, LONGITUDE_MAX, LEVEL_MAX),
    cellOf(latitude, latitudeMax, LEVEL_MAX),
  );
}

function middleOf(high: number, low: number, max: number): number {
  const cell = (gather(high) << HALF_BITS) + gather(low);
  return Math.min(max, (edgeOf(cell, max, LEVEL_MAX) + edgeOf(cell + 1, max, LEVEL_MAX)) / 2);
}

/** The center of a score's cell. Any number gives a valid position. */
export function positionOf(score: number): Position {
  const high = Math.floor(score / HALF);
  const low = score - high * HALF;
  return {
    longitude: middleOf(high >>> 1, low >>> 1, LONGITUDE_MAX),
    latitude: middleOf(high, low, LATITUDE_MAX),
  };
}

/** The standard geohash, whose latitudes reach the poles. As in Redis, it always ends in 0. */
export function geohashOf(position: Position): string {
  const bits = scoreOf(position, 90);
  let text = '';
  for (let unit = (HALF * HALF) / 32; unit > 1; unit /= 32) {
    text += ALPHABET[Math.floor(bits / unit) & 31];
  }
  return `${text}0`;
}

/** Along a meridian. */
export const metersBetweenLatitudes = (one: number, other: number): number =>
  EARTH_RADIUS_METERS * Math.abs(other * RADIANS - one * RADIANS);

/** Along a great circle, by the haversine formula. */
export function metersBetween(one: Position, other: Position): number {
  const across = Math.sin((other.longitude * RADIANS - one.longitude * RADIANS) / 2);
  if (across === 0) return metersBetweenLatitudes(one.latitude, other.latitude);
  const [from, to] = [one.latitude * RADIANS, other.latitude * RADIANS];
  const along = Math.sin((to - from) / 2);
  const haversine = along * along + Math.cos(from) * Math.cos(to) * across * across;
  return 2 * EARTH_RADIUS_METERS * Math.asin(Math.sqrt(Math.min(1, haversine)));
}
