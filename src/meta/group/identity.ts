/**
 * A meta peer's identity: its name, and the disk that holds its data.
 *
 * Votes and acknowledgements are safe only if a peer remembers them. So an empty disk is a new
 * member, even with the same name and address: it gets a unique ID, such as `m3:0f1e2d3c4b5a6978`,
 * which is durable before the peer sends anything and is listed in the group's configuration.
 * Members of groups bootstrapped by an earlier release have their bare names as IDs, which no empty
 * disk gets.
 */
import { z } from 'zod';
import { certificateDatesSchema, type CachectlError, type ErrorCode } from '../../model/index.ts';
import { asPeerId, type PeerId } from '../../raft/index.ts';
import { RpcClient } from '../../rpc/index.ts';
import type { Address, Random, Runtime } from '../../base/runtime/index.ts';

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

/** The identity that a peer reports. Later releases may add fields. */
const identitySchema = z.object({
  peer: z.string().regex(/^[a-z0-9][a-z0-9_-]*(:[0-9a-f]+)?$/),
  /** The group's name, as in `MetaPeerOptions`. */
  cluster: z.string(),
  /** `restored`: it has a snapshot's state, but no group has been bootstrapped from it yet. */
  holds: z.enum(['nothing', 'restored', 'group']),
  /** The ID of the cluster whose metadata it has; null if it has none. */
  clusterId: z.string().nullable(),
  /** The ids of the group's members, as far as it knows. */
  members: z.array(z.string()),
  /** The names in its `--peers`. */
  founders: z.array(z.string()),
  /** The external store that has its metadata, if any. */
  store: z.string().optional(),
  /** Why it cannot reach the store that it was asked about; empty if it can. */
  reach: z.string().optional(),
  /** Its member ID after a migration to the peers' own directories. */
  member: z.string().optional(),
  /** The cachectl version. Earlier releases do not report it. */
  version: z.string().optional(),
  /** The newest feature version that it supports. Default: the first. */
  featureVersion: z.int().optional(),
  /** Absent: its release does not report it. */
  certificate: certificateDatesSchema.optional(),
  /** The IDs of the tokens that it presents and, if it leads, that the connected members do. */
  tokens: z
    .object({
      own: z.string().optional(),
      members: z.array(z.object({ name: z.string(), token: z.string().optional() })),
    })
    .optional(),
});

/** Optional questions in an identity call. */
export const identityCallSchema = z.object({
  /** Asks whether the peer can reach this store. */
  reach: z.string().optional(),
  /** Asks which tokens are in use. It needs full access. */
  tokens: z.boolean().optional(),
});

export type Identity = Readonly<z.infer<typeof identitySchema>>;

export type IdentityAnswer =
  | { readonly kind: 'identity'; readonly identity: Identity }
  /** A meta peer of a release that has no identity call. */
  | { readonly kind: 'older' }
  | { readonly kind: 'silent'; readonly message: string };

/** Errors sent by the server itself, which show that something is listening. */
const REFUSALS: ReadonlySet<ErrorCode> = new Set(['ERR_CACHECTL_AUTH', 'ERR_CACHECTL_FAILED']);

/** Requests the identity of the server at `address`, within `timeoutMs`. */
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
    readonly tokens?: boolean;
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
  return { kind: 'silent', message: 'the server is not a meta peer' };
}

function withoutIdentity({ code, message }: CachectlError): IdentityAnswer {
  if (code === 'ERR_CACHECTL_NOT_FOUND') return { kind: 'older' };
  return { kind: 'silent', message: REFUSALS.has(code) ? message : 'no answer' };
}
