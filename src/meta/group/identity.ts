/**
 * Who a meta peer is: its name, and the disk that it keeps its data on.
 *
 * A peer's word counts in votes and commits because it remembers what it has said before. An empty
 * disk remembers nothing, so it is another member, though name and address are the same: each gets
 * an id of its own, `m3:0f1e2d3c4b5a6978`, which is durable before the peer says anything, and which
 * the group's configuration names. Members of groups that an earlier release founded are called by
 * their names alone; no empty disk ever takes such an id.
 */
import { z } from 'zod';
import { certificateDatesSchema, type CachectlError, type ErrorCode } from '../../cluster/index.ts';
import { asPeerId, type PeerId } from '../../raft/index.ts';
import { RpcClient } from '../../rpc/index.ts';
import type { Address, Random, Runtime } from '../../runtime/index.ts';

/** Answered by every meta peer, whether it leads or not. */
export const IDENTITY_METHOD = 'meta.identity';

const MEMBER_BYTES = 8;
const CONNECT_MS = 1000;

/** A new id for the peer `name`, on a disk that has never had data. */
export function newPeerId(name: string, random: Random): PeerId {
  return asPeerId(`${name}:${Buffer.from(random.bytes(MEMBER_BYTES)).toString('hex')}`);
}

export function nameOf(peer: PeerId): string {
  return peer.split(':', 1)[0];
}

/** What a peer says of itself. A later release may say more. */
const identitySchema = z.object({
  peer: z.string().regex(/^[a-z0-9][a-z0-9_-]*(:[0-9a-f]+)?$/),
  /** The group's name, as of `MetaPeerOptions`. */
  cluster: z.string(),
  /** `restored`: the state of a snapshot file, of which no group has been made yet. */
  holds: z.enum(['nothing', 'restored', 'group']),
  /** The id of the cluster that its metadata are of; null where it has none. */
  clusterId: z.string().nullable(),
  /** The ids of the group's members, as far as it knows. */
  members: z.array(z.string()),
  /** The names in its `--peers`. */
  founders: z.array(z.string()),
  /** The store that has its metadata, where that is not its disk. */
  store: z.string().optional(),
  /** Why it does not reach the store that it was asked about; empty: it does. */
  reach: z.string().optional(),
  /** The member that it is to be there, where its own directory is to have the metadata. */
  member: z.string().optional(),
  /** Version of cachectl. A peer of an earlier release does not tell it. */
  version: z.string().optional(),
  /** The newest that it supports. Absent: the first. */
  featureVersion: z.int().optional(),
  /** Absent: its release does not report it. */
  certificate: certificateDatesSchema.optional(),
});

/** What is asked of a peer beside who it is. */
export const identityCallSchema = z.object({
  /** Whether it reaches this store. */
  reach: z.string().optional(),
});

export type Identity = Readonly<z.infer<typeof identitySchema>>;

export type IdentityAnswer =
  | { readonly kind: 'identity'; readonly identity: Identity }
  /** A meta peer of a release that does not know the question. */
  | { readonly kind: 'older' }
  | { readonly kind: 'silent'; readonly words: string };

/** Errors that the one asked has sent itself, so that somebody is there. */
const REFUSALS: ReadonlySet<ErrorCode> = new Set(['ERR_CACHECTL_AUTH', 'ERR_CACHECTL_FAILED']);

/** Asks whoever listens at `address` who it is, for `timeoutMs` at most. */
export function askIdentity(
  runtime: Runtime,
  {
    address,
    token,
    ...question
  }: {
    readonly address: Address;
    readonly token: string | undefined;
    readonly reach?: string;
  },
  timeoutMs: number,
  done: (answer: IdentityAnswer) => void,
): void {
  const client = new RpcClient(runtime, {
    addresses: [address],
    token,
    connectTimeoutMs: Math.min(CONNECT_MS, timeoutMs),
  });
  client.call(
    IDENTITY_METHOD,
    question,
    timeoutMs,
    (outcome) => {
      client.close();
      if (outcome.ok) done(answerOf(outcome.body));
      else done(withoutIdentity(outcome.error));
    },
    { isIdempotent: true },
  );
}

function answerOf(body: unknown): IdentityAnswer {
  const { data: identity } = identitySchema.safeParse(body);
  if (identity !== undefined) return { kind: 'identity', identity };
  return { kind: 'silent', words: 'the server is not a meta peer' };
}

function withoutIdentity({ code, message }: CachectlError): IdentityAnswer {
  if (code === 'ERR_CACHECTL_NOT_FOUND') return { kind: 'older' };
  return { kind: 'silent', words: REFUSALS.has(code) ? message : 'no answer' };
}
