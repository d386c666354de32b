import fc from 'fast-check';
import { describe, expect, test } from 'vitest';

import { EFFORT } from '../../test/harness/effort.ts';
import { OutputBuffer } from '../base/runtime/index.ts';
import { REQUEST, RequestReader } from '../base/resp/index.ts';
import { makeConfiguration } from '../base/wal/configuration.ts';
import { decodeMessage, encodeMessage, type Route } from './transport-codec.ts';
import {
  CHECKSUM_BYTES,
  parseHello,
  unframed,
  VERSION_MAX,
  writeHello,
  writeMessage,
} from './transport-frames.ts';
import {
  asClusterId,
  asIndex,
  asPeerId,
  asTerm,
  type Entry,
  type Message,
  type RefusalReason,
  type SnapshotMetadata,
  type Term,
} from './types.ts';

const ROUTE: Route = { cluster: asClusterId('green'), from: asPeerId('m1'), to: asPeerId('m2') };

const whole = fc.oneof(fc.nat(), fc.maxSafeNat());
const term = whole.map(asTerm);
const index = whole.map(asIndex);
const bytes = fc.uint8Array({ maxLength: 200 });
const peer = fc.constantFrom('a', 'b', 'c', 'd', 'peer-5', 'x.y:z_1').map(asPeerId);

/** Messages of one kind on `ROUTE`, with any term and these other fields. */
function messageOf<Kind extends Message['kind'], Fields extends object>(
  kind: Kind,
  fields: { [Key in keyof Fields]: fc.Arbitrary<Fields[Key]> },
): fc.Arbitrary<Route & { kind: Kind; term: Term } & NoInfer<Fields>> {
  return fc
    .tuple(term, fc.record<Fields>(fields))
    .map(([ofTerm, rest]) => ({ kind, ...ROUTE, term: ofTerm, ...rest }));
}

const entry: fc.Arbitrary<Entry> = fc.record({
  index,
  term,
  kind: fc.constantFrom('noop', 'data', 'configuration'),
  bytes,
});

const address = fc.record({ host: fc.string({ maxLength: 20 }), port: fc.nat(65535) });
const snapshot: fc.Arbitrary<SnapshotMetadata> = fc.record({
  index,
  term,
  sizeBytes: whole,
  checksum: fc.nat(2 ** 32 - 1),
  configuration: fc
    .record({ voters: fc.array(peer), next: fc.array(peer), learners: fc.array(peer), address })
    .map(({ voters, next, learners, address: where }) => {
      const members = { voters, votersOutgoing: next, learners, learnersNext: [] };
      const all = [...voters, ...next, ...learners];
      return makeConfiguration(members, new Map(all.map((each) => [each, where])));
    }),
});

const refusal = fc.constantFrom<RefusalReason | undefined>(
  undefined,
  'noLeader',
  'notLeader',
  'overloaded',
  'tooLarge',
  'transferring',
  'changePending',
  'invalidChange',
  'notMember',
  'stopped',
);

/** One arbitrary per message kind. A missing kind is a compile error. */
const byKind: { [Kind in Message['kind']]: fc.Arbitrary<Extract<Message, { kind: Kind }>> } = {
  preVote: messageOf('preVote', { nextTerm: term, lastIndex: index, lastTerm: term }),
  preVoteResponse: messageOf('preVoteResponse', { nextTerm: term, granted: fc.boolean() }),
  vote: messageOf('vote', { lastIndex: index, lastTerm: term, transfer: fc.boolean() }),
  voteResponse: messageOf('voteResponse', { granted: fc.boolean() }),
  append: messageOf('append', {
    previousIndex: index,
    previousTerm: term,
    entries: fc.array(entry, { maxLength: 8 }),
    commit: index,
  }),
  appendAccepted: messageOf('appendAccepted', { match: index }),
  appendRejected: messageOf('appendRejected', {
    previousIndex: index,
    hintIndex: index,
    hintTerm: term,
    lostEntries: fc.boolean(),
  }),
  heartbeat: messageOf('heartbeat', { commit: index, readContext: whole }),
  heartbeatResponse: messageOf('heartbeatResponse', { readContext: whole }),
  snapshotChunk: messageOf('snapshotChunk', { snapshot, offset: whole, bytes }),
  snapshotResponse: messageOf('snapshotResponse', { index, nextOffset: whole }),
  timeoutNow: messageOf('timeoutNow', {}),
  propose: messageOf('propose', { proposal: whole, commands: fc.array(bytes, { maxLength: 8 }) }),
  proposeResponse: messageOf('proposeResponse', { proposal: whole, refused: refusal }),
  readIndex: messageOf('readIndex', { readContext: whole }),
  readIndexResponse: messageOf('readIndexResponse', {
    readContext: whole,
    index: fc.option(index, { nil: undefined }),
  }),
};
const message: fc.Arbitrary<Message> = fc.oneof(...Object.values<fc.Arbitrary<Message>>(byKind));

describe('a message', () => {
  test.each(Object.entries<fc.Arbitrary<Message>>(byKind))(
    'of kind %s round-trips',
    (_kind, each) => {
      fc.assert(
        fc.property(each, (original) => {
          expect(decodeMessage(encodeMessage(original), ROUTE)).toEqual(original);
        }),
        { numRuns: 200 },
      );
    },
  );

  test('takes its cluster, sender and recipient from the connection', () => {
    const other: Route = { cluster: asClusterId('blue'), from: asPeerId('m8'), to: asPeerId('m9') };
    fc.assert(
      fc.property(message, (original) => {
        expect(decodeMessage(encodeMessage(original), other)).toEqual({ ...original, ...other });
      }),
    );
  });

  test('that is truncated or has trailing bytes is rejected', () => {
    fc.assert(
      fc.property(message, fc.nat(), bytes, (original, cut, more) => {
        const encoded = encodeMessage(original);
        expect(decodeMessage(encoded.subarray(0, cut % encoded.length), ROUTE)).toBeUndefined();
        fc.pre(more.length > 0);
        expect(decodeMessage(Buffer.concat([encoded, more]), ROUTE)).toBeUndefined();
      }),
    );
  });

  test('of arbitrary bytes is either valid or rejected, and never throws', () => {
    const mutation = fc.record({
      at: fc.nat(),
      byte: fc.nat(255),
      kind: fc.constantFrom('set', 'insert', 'remove'),
    });
    const mutated = fc
      .tuple(message, fc.array(mutation, { minLength: 1, maxLength: 4 }))
      .map(([original, mutations]) => {
        const encoded = [...encodeMessage(original)];
        for (const { at, byte, kind } of mutations) {
          const place = at % (encoded.length + 1);
          if (kind === 'set') encoded[place] = byte;
          else
            encoded.splice(place, kind === 'insert' ? 0 : 1, ...(kind === 'insert' ? [byte] : []));
        }
        return Uint8Array.from(encoded);
      });
    let decodedCount = 0;
    fc.assert(
      fc.property(fc.oneof(mutated, fc.uint8Array({ maxLength: 100 })), (any) => {
        const decoded = decodeMessage(any, ROUTE);
        if (decoded === undefined) return;
        decodedCount += 1;
        expect(decodeMessage(encodeMessage(decoded), ROUTE)).toEqual(decoded);
      }),
      { numRuns: 4000 * EFFORT },
    );
    expect(decodedCount).toBeGreaterThan(200);
  });

  test('that declares more items than it has is rejected without allocating them', () => {
    const huge = encodeMessage({
      kind: 'propose',
      ...ROUTE,
      term: asTerm(1),
      proposal: 1,
      commands: [],
    });
    huge.set([0xff, 0xff, 0xff, 0xff], huge.length - 4);
    expect(decodeMessage(huge, ROUTE)).toBeUndefined();
  });
});

/** The arguments of the only request that `write` produces. */
function argumentsOf(write: (output: OutputBuffer) => void): Uint8Array[] {
  const output = new OutputBuffer(64);
  write(output);
  const reader = new RequestReader();
  reader.push(output.bytes, 0, output.length);
  expect(reader.next()).toBe(REQUEST);
  const { argumentBytes, argumentCount, starts, ends } = reader.request;
  return Array.from({ length: argumentCount }, (_, at) =>
    argumentBytes.slice(starts[at], ends[at]),
  );
}

describe('a frame', () => {
  const number = fc.nat(1_000_000);
  const nonce = fc.nat(2 ** 32 - 1);

  test('is valid only at its own sequence number on its own connection', () => {
    fc.assert(
      fc.property(
        bytes,
        nonce,
        number,
        fc.integer({ min: 1, max: 1000 }),
        (original, own, place, other) => {
          const [, framed] = argumentsOf((output) => writeMessage(output, own, place, original));
          expect(unframed(framed, own, place)).toEqual(original);
          fc.pre(original.length > 0);
          expect(unframed(framed, own, place + other)).toBeUndefined();
          expect(unframed(framed, (own + other) >>> 0, place)).toBeUndefined();
        },
      ),
    );
  });

  test('is rejected if any bit is flipped', () => {
    fc.assert(
      fc.property(bytes, nonce, fc.nat(), (original, own, bit) => {
        const [, framed] = argumentsOf((output) => writeMessage(output, own, 0, original));
        framed[Math.floor(bit / 8) % framed.length] ^= 1 << (bit & 7);
        expect(unframed(framed, own, 0)).toBeUndefined();
        expect(unframed(framed.subarray(0, CHECKSUM_BYTES - 1), own, 0)).toBeUndefined();
      }),
    );
  });
});

describe('a handshake', () => {
  const store = '0123456789abcdef0123456789abcdef';
  const hello = {
    ...ROUTE,
    versionMin: 1,
    versionMax: VERSION_MAX,
    store,
    address: { host: 'h', port: 7 },
  };
  const args = (): string[] =>
    argumentsOf((output) => writeHello(output, hello)).map((arg) => Buffer.from(arg).toString());

  test('is parsed, even with extra arguments from a later version', () => {
    expect(parseHello(args())).toEqual(hello);
    const proof = 'of the admin token';
    expect(parseHello([...args(), proof])).toEqual({ ...hello, proof });
    expect(parseHello([...args(), proof, 'more'])).toEqual({ ...hello, proof });
  });

  test('with an invalid or missing argument is rejected', () => {
    for (const place of args().keys()) {
      const wrong = place === 7 ? [] : [args().with(place, ''), args().with(place, '\u0000')];
      if ([1, 2, 8].includes(place)) wrong.push(args().with(place, '-1'), args().with(place, 'x'));
      for (const each of wrong) {
        if (each[place] === '' && [1, 2, 8].includes(place)) continue;
        expect(parseHello(each)).toBeUndefined();
      }
    }
    expect(parseHello(args().slice(0, -1))).toBeUndefined();
  });
});
