/**
 * The area of a search, and the ranges of scores that cover it: the cell of its center and up to
 * eight neighbours. The grid and the order of the cells are those of Redis, because they decide the
 * order of unsorted results and what `ANY` finds. Pure.
 */
import {
  cellOf,
  EARTH_RADIUS_METERS,
  edgeOf,
  interleave,
  LATITUDE_MAX,
  LEVEL_MAX,
  LONGITUDE_MAX,
  metersBetween,
  metersBetweenLatitudes,
  RADIANS,
  type Position,
} from './geohash.ts';

/** For a circle, both distances are its radius. */
export interface Shape {
  readonly isBox: boolean;
  readonly halfWidthMeters: number;
  readonly halfHeightMeters: number;
}

/** Half of the equator in the Mercator projection. */
const MAP_METERS = 20037726.37;
/** Offsets to the east and to the north. */
const CELLS = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
] as const;

/** The distance from the center; NaN: the position is outside. */
export function metersWithin(center: Position, shape: Shape, position: Position): number {
  const { isBox, halfWidthMeters, halfHeightMeters } = shape;
  if (isBox) {
    const { latitude } = position;
    if (metersBetweenLatitudes(latitude, center.latitude) > halfHeightMeters) return NaN;
    const abreast = { longitude: center.longitude, latitude };
    if (metersBetween(position, abreast) > halfWidthMeters) return NaN;
  }
  const meters = metersBetween(center, position);
  return isBox || meters <= halfWidthMeters ? meters : NaN;
}

/** Longitude or latitude: the area reaches `reach` degrees to each side of `center`. */
class Axis {
  readonly #center: number;
  readonly #reach: number;
  readonly #max: number;

  constructor(center: number, reach: number, max: number) {
    this.#center = center;
    this.#reach = reach;
    this.#max = max;
  }

  /** The center's cell, or a neighbour. The map wraps around. */
  cell(level: number, offset: number): number {
    const own = cellOf(this.#center, this.#max, level);
    return offset === 0 ? own : (own + offset) & ((1 << level) - 1);
  }

  exceedsNeighbours(level: number): boolean {
    return (
      edgeOf(this.cell(level, 1) + 1, this.#max, level) < this.#center + this.#reach ||
      edgeOf(this.cell(level, -1), this.#max, level) > this.#center - this.#reach
    );
  }

  /** Whether the area ends before the neighbour. */
  avoids(level: number, offset: number): boolean {
    if (offset === 0 || level === 1) return false;
    const own = this.cell(level, 0);
    return offset > 0
      ? edgeOf(own + 1, this.#max, level) > this.#center + this.#reach
      : edgeOf(own, this.#max, level) < this.#center - this.#reach;
  }
}

/** A grid whose cells are larger than the shape. Cells are narrower near the poles. */
function levelFor({ isBox, halfWidthMeters, halfHeightMeters }: Shape, latitude: number): number {
  const radius = isBox ? Math.hypot(halfWidthMeters, halfHeightMeters) : halfWidthMeters;
  let level = -1 - Number(Math.abs(latitude) > 66) - Number(Math.abs(latitude) > 80);
  for (let meters = radius; meters < MAP_METERS && level < LEVEL_MAX; meters *= 2) level++;
  return Math.max(1, level);
}

/** Each range includes its first score and excludes its second. No two overlap. */
export function scoreRangesOf(center: Position, shape: Shape): Array<readonly [number, number]> {
  const { longitude, latitude } = center;
  const height = shape.halfHeightMeters / EARTH_RADIUS_METERS / RADIANS;
  const poleward = (Math.abs(latitude) + height) * RADIANS;
  const width = shape.halfWidthMeters / EARTH_RADIUS_METERS / Math.cos(poleward) / RADIANS;
  const columns = new Axis(longitude, width, LONGITUDE_MAX);
  const rows = new Axis(latitude, height, LATITUDE_MAX);
  let level = levelFor(shape, latitude);
  if (level > 1 && (columns.exceedsNeighbours(level) || rows.exceedsNeighbours(level))) level--;
  const side = 1 << (LEVEL_MAX - level);
  const ranges: Array<readonly [number, number]> = [];
  for (const [east, north] of CELLS) {
    if (columns.avoids(level, east) || rows.avoids(level, north)) continue;
    const least = interleave(columns.cell(level, east), rows.cell(level, north)) * side * side;
    if (!ranges.some((range) => range[0] === least)) ranges.push([least, least + side * side]);
  }
  return ranges;
}
