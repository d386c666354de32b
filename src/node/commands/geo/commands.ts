/** Geospatial indexes: sorted sets whose scores are positions. */
import { writeBulkText, writeNullArray } from '../../../base/resp/index.ts';
import type { Call } from '../../exec/call.ts';
import { ERRORS } from '../../exec/errors.ts';
import type { Arguments } from '../../request/request.ts';
import type { NodeCommand, NodeParts } from '../../node-parts.ts';
import { bytesFrom, edit, finish, leave, open, openToWrite } from '../collections/access.ts';
import { itemsFrom, newElementBytes, overItems, replyTotal, type Items } from '../../exec/items.ts';
import { parseScore } from '../collections/scores.ts';
import { geohashOf, metersBetween, positionOf, scoreOf, type Position } from './geohash.ts';
import { positionIn, unitMetersIn, writeDistance, writePosition } from './notation.ts';
import { destinationOfRadius, type QueryForm } from './queries.ts';
import { runSearch, sizeOfSearch, storedMax } from './searches.ts';

const ADD_OPTIONS = ['nx', 'xx', 'ch'];

interface Additions extends Items {
  readonly options: ReadonlySet<string>;
}

function parseAdditions(call: Call): Additions | undefined {
  const options = new Set<string>();
  let first = 2;
  while (first < call.count && ADD_OPTIONS.some((option) => call.is(first, option))) {
    options.add(call.word(first++));
  }
  const isWhole = first < call.count && (call.count - first) % 3 === 0;
  if (!isWhole || (options.has('xx') && options.has('nx'))) return call.fail(ERRORS.syntax);
  return { first, width: 3, options };
}

function arePositions(call: Call, from: number, to: number): boolean {
  for (let at = from; at < to; at += 3) if (positionIn(call, at) === undefined) return false;
  return true;
}

function geoadd(
  call: Call,
  node: NodeParts,
  from: number,
  to: number,
  { options }: Additions,
): number {
  const [mayAdd, mayMove] = [!options.has('xx'), !options.has('nx')];
  const { sortedSet: set } = call.engine.collections;
  if (!mayAdd && !openToWrite(call, 1, set)) return 0;
  if (!edit(call, node, 1, set, bytesFrom(call, from, to))) return 0;
  let [added, moved] = [0, 0];
  for (let at = from; at < to; at += 3) {
    const member = at + 2;
    const score = scoreOf({ longitude: parseScore(call, at), latitude: parseScore(call, at + 1) });
    const isThere = set.find(call.bytes, call.starts[member], call.length(member));
    if (isThere ? !mayMove || set.score === score : !mayAdd) continue;
    set.give(call.bytes, call.starts[member], call.length(member), score, isThere);
    if (isThere) moved++;
    else added++;
  }
  if (added + moved > 0) finish(call, 1, set, 'zadd');
  else leave(call, set);
  return options.has('ch') ? added + moved : added;
}

/** The positions of the members in the arguments `[from, end)`. */
function positionsIn(call: Call, from: number, end: number): Array<Position | undefined> {
  const { sortedSet: set } = call.engine.collections;
  const isThere = open(call, 1, set);
  const positions: Array<Position | undefined> = [];
  for (let at = from; at < end; at++) {
    const isFound = isThere && set.find(call.bytes, call.starts[at], call.length(at));
    positions.push(isFound ? positionOf(set.score) : undefined);
  }
  return positions;
}

function geopos(call: Call, _node: NodeParts, from: number, to: number): number {
  const { out, version } = call;

  for (const position of positionsIn(call, from, to)) {
    if (position === undefined) writeNullArray(out, version);
    else writePosition(out, position, version);
  }
  return 0;
}

function geohash(call: Call, _node: NodeParts, from: number, to: number): number {
  for (const position of positionsIn(call, from, to)) {
    if (position === undefined) call.null();
    else writeBulkText(call.out, geohashOf(position));
  }
  return 0;
}

function geodist(call: Call): void {
  if (call.count > 5) {
    call.fail(ERRORS.syntax);
    return;
  }
  const unitMeters = call.count === 5 ? unitMetersIn(call, 4) : 1;
  if (unitMeters === undefined) return;
  const [one, other] = positionsIn(call, 2, 4);
  if (one === undefined || other === undefined) call.null();
  else writeDistance(call.out, metersBetween(one, other) / unitMeters);
}

const common = { group: 'geo', since: '3.2.0', isStateless: true } as const;
const first = { first: 1, last: 1, step: 1 };
const reading = {
  ...common,
  flags: ['readonly'],
  keys: [{ ...first, access: 'RO access' }],
} as const;

const UNIT = '<M | KM | FT | MI>';
const AREA = `<FROMMEMBER member | FROMLONLAT longitude latitude> <BYRADIUS radius ${UNIT} | BYBOX width height ${UNIT}>`;
const ORDER = '[ASC | DESC] [COUNT count [ANY]]';
const DETAILS = '[WITHCOORD] [WITHDIST] [WITHHASH]';

function searching(form: QueryForm) {
  return {
    ...reading,
    complexity: 'O(log(N)+M*log(M)) with N members in the set and M near the area',
    mayBeSlow: true,
    scans: (call: Call) => sizeOfSearch(call, form),
    run: (call: Call, node: NodeParts) => runSearch(call, node, form),
  };
}

/** A `GEORADIUS` command and its read-only variant. */
function radiusCommands(name: string, center: 'position' | 'member'): NodeCommand[] {
  const arity = center === 'member' ? -5 : -6;
  const syntax = `key ${center === 'member' ? center : 'longitude latitude'} radius ${UNIT} ${DETAILS} ${ORDER}`;
  const storing = { center, mayStore: true };
  return [
    {
      ...searching(storing),
      ...{ name, arity },
      flags: ['write', 'denyoom', 'movablekeys'],
      destinationOf: (request: Arguments) => destinationOfRadius(request, storing),
      storesResult: true,
      rangeLengthOf: (call) => storedMax(call, storing),
      extraBytesOf: (call, sizes) =>
        destinationOfRadius(call, storing) === 0 ? 0 : sizes.most(call, 1),
      summary: `Returns or stores the members within a distance of a ${center}; an older form of GEOSEARCH.`,
      syntax: `${syntax} [STORE destination | STOREDIST destination]`,
    },
    {
      ...searching({ center, mayStore: false }),
      ...{ name: `${name}_ro`, arity, syntax, since: '3.2.10' },
      summary: `Read-only ${name.toUpperCase()}, also allowed on replicas.`,
    },
  ];
}

const EACH = 'O(log(N)) for each member, with N members in the set';

export const GEO_COMMANDS: readonly NodeCommand[] = [
  {
    ...common,
    name: 'geoadd',
    arity: -5,
    flags: ['write', 'denyoom'],
    keys: [{ ...first, access: 'RW update' }],
    summary: 'Adds members with their positions to a sorted set, or moves them.',
    complexity: EACH,
    syntax: 'key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]',
    run: overItems({
      parse: parseAdditions,
      check: arePositions,
      bytesOf: (call, from, to, { options }) =>
        options.has('xx') && call.find(1) === 0 ? 0 : newElementBytes(call, from, to),
      run: geoadd,
      reply: replyTotal,
    }),
  },
  {
    ...reading,
    name: 'geopos',
    arity: -2,
    summary: 'Returns the longitude and latitude of members.',
    complexity: EACH,
    syntax: 'key [member [member ...]]',
    run: overItems({ parse: itemsFrom(2), run: geopos, reply: 'array' }),
  },
  {
    ...reading,
    name: 'geohash',
    arity: -2,
    summary: 'Returns the positions of members as geohash strings.',
    complexity: EACH,
    syntax: 'key [member [member ...]]',
    run: overItems({ parse: itemsFrom(2), run: geohash, reply: 'array' }),
  },
  {
    ...reading,
    name: 'geodist',
    arity: -4,
    summary: 'Returns the distance between two members, by default in meters.',
    complexity: EACH,
    syntax: 'key member1 member2 [M | KM | FT | MI]',
    run: geodist,
  },
  {
    ...searching({ center: 'option', mayStore: false }),
    name: 'geosearch',
    arity: -7,
    since: '6.2.0',
    summary: 'Returns the members within a circle or a box.',
    syntax: `key ${AREA} ${ORDER} ${DETAILS}`,
  },
  {
    ...searching({ center: 'option', mayStore: true }),
    name: 'geosearchstore',
    arity: -8,
    flags: ['write', 'denyoom'],
    keys: [
      { ...first, access: 'OW update' },
      { first: 2, last: 2, step: 1, access: 'RO access' },
    ],
    since: '6.2.0',
    storesResult: true,
    rangeLengthOf: (call) => storedMax(call, { center: 'option', mayStore: true }),
    extraBytesOf: (call, sizes) => sizes.most(call, 2),
    summary: 'Stores the members within a circle or a box, with their positions or distances.',
    syntax: `destination source ${AREA} ${ORDER} [STOREDIST]`,
  },
  ...radiusCommands('georadius', 'position'),
  ...radiusCommands('georadiusbymember', 'member'),
];
