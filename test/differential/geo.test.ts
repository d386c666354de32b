import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { EFFORT, runs } from '../harness/effort.ts';
import { redisServerIsMissing } from '../harness/redis-server.ts';
import { Pair } from './pair.ts';

const LATITUDE_MAX = 85.05;
const METERS_PER_DEGREE = 111_000;

const fraction = fc.noBias(fc.integer({ min: -1e9, max: 1e9 })).map((part) => part / 1e9);
/** Random positions, and positions at the edges of the map or of its largest cells. */
const center = fc.tuple(
  fc.oneof(
    fraction.map((part) => part * 180),
    fc.constantFrom(0, 179.99, -179.99),
  ),
  fc.oneof(
    fraction.map((part) => part * LATITUDE_MAX),
    fc.constantFrom(0, 66.1, -80.1, 85),
  ),
);
const options = fc.constantFrom(
  ...[
    'WITHHASH',
    'WITHDIST WITHCOORD',
    'ASC',
    'DESC WITHDIST',
    'COUNT 3',
    'COUNT 4 ANY',
    'COUNT 5 ANY DESC',
  ],
);

/** Positions spread evenly around the center, each at a different distance. */
function places([longitude, latitude]: readonly number[], degrees: number, count: number) {
  return Array.from({ length: count }, (_, index) => {
    const reach = degrees * Math.sqrt((index + 1) / count);
    const [east, north] = [Math.cos(index * 2.4) * reach, Math.sin(index * 2.4) * reach];
    const wrapped = ((longitude + east + 540) % 360) - 180;
    const isOnMap = Math.abs(latitude + north) <= LATITUDE_MAX;
    return isOnMap ? [`${wrapped}`, `${latitude + north}`, `p${index}`] : [];
  }).flat();
}

describe.skipIf(redisServerIsMissing())('geospatial searches, compared with redis-server', () => {
  let pair: Pair;
  beforeAll(async () => {
    pair = await Pair.start();
  });
  afterAll(async () => pair[Symbol.asyncDispose]());

  const compare = async (steps: string[][], version: 2 | 3 = 2) =>
    assert.equal(await pair.compare({ version, isPipelined: true, steps }), undefined);

  test('find the same members in the same order, at any place and scale', async () => {
    const searches = fc.array(fc.tuple(fraction, fraction, fc.boolean(), options), {
      maxLength: 8,
    });
    const property = fc.asyncProperty(
      fc.tuple(center, fc.constantFrom(0.01, 0.3, 4, 50, 170), searches, fc.constantFrom(2, 3)),
      async ([at, degrees, wanted, version]) => {
        const meters = (part: number) => `${Math.abs(part) * degrees * METERS_PER_DEGREE * 1.5}`;
        const steps = wanted.flatMap(([width, height, isBox, more]) => {
          const shape = isBox
            ? ['BYBOX', meters(width), meters(height)]
            : ['BYRADIUS', meters(width)];
          const area = ['FROMLONLAT', ...at.map(String), ...shape, 'm'];
          return [
            ['GEOSEARCH', 'g', ...area, ...more.split(' ')],
            ['GEOSEARCHSTORE', 'to', 'g', ...area],
            ['ZRANGE', 'to', '0', '-1', 'WITHSCORES'],
          ];
        });
        const reads = [['GEOPOS'], ['GEOHASH'], ['GEODIST']].map(([name]) => [
          name,
          'g',
          'p1',
          'p9',
        ]);
        await compare([['GEOADD', 'g', ...places(at, degrees, 60)], ...reads, ...steps], version);
      },
    );
    await fc.assert(property, { numRuns: runs(80) * EFFORT });
  });

  test('that run in steps give the same result', async () => {
    const area = ['FROMLONLAT', '13', '38', 'BYRADIUS', '90', 'km'];
    await compare([
      ['GEOADD', 'g', ...places([13, 38], 1, 12_000)],
      ['GEOSEARCH', 'g', ...area, 'WITHHASH'],
      ['GEOSEARCH', 'g', ...area, 'DESC', 'COUNT', '500', 'WITHDIST'],
      ['GEOSEARCHSTORE', 'to', 'g', ...area, 'STOREDIST'],
      ['ZRANGE', 'to', '0', '999'],
      ['GEORADIUS', 'g', '13', '38', '50', 'km', 'STORE', 'g'],
      ['ZRANGE', 'g', '0', '-1', 'WITHSCORES'],
      // A store that runs in steps looks up its keys twice.
      ['CONFIG', 'RESETSTAT'],
    ]);
  });
});
