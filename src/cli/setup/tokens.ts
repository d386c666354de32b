/**
 * The tokens of a cluster that `init` has set up, and the steps that rotate one. Pure.
 *
 * Machines share the peer, join and metrics tokens. The first two count only with a member certificate,
 * and no machine has the admin token. In a directory of 0.2.0 or earlier, there is no peer token, and
 * meta peers use the admin token instead, until that is rotated.
 */
import { digestOf } from '../../model/index.ts';
import type { ProcessRole } from './inventory.ts';

export const TOKEN_NAMES = ['admin', 'peer', 'join', 'metrics'] as const;
export type TokenName = (typeof TOKEN_NAMES)[number];

export interface Token {
  readonly current: string;
  /** During a rotation, one of these is accepted too. */
  readonly next?: string | undefined;
  readonly previous?: string | undefined;
}

export interface Tokens extends Readonly<Record<Exclude<TokenName, 'peer'>, Token>> {
  readonly peer: Token | undefined;
}

/** The lines of an environment file that this module writes. `deploy/install.sh` has the same pattern. */
const OWN_LINE =
  /^(?:CACHECTL_(?:ALT_)?(?:ADMIN|PEER|JOIN|META|METRICS)_TOKEN(?:_DIGESTS)?=|# Token change )/;

const altOf = (token: Token | undefined): string | undefined => token?.next ?? token?.previous;

export function environmentOf(role: ProcessRole, { admin, peer, join, metrics }: Tokens): string {
  const digests = [admin.current, altOf(admin)].flatMap((it) =>
    it === undefined ? [] : [digestOf(it)],
  );
  const ofPeers =
    peer === undefined
      ? { ADMIN_TOKEN: admin.current }
      : {
          ADMIN_TOKEN_DIGESTS: digests.join(','),
          PEER_TOKEN: peer.current,
          ALT_PEER_TOKEN: altOf(peer),
        };
  const variables = {
    ...(role === 'meta'
      ? { ...ofPeers, JOIN_TOKEN: join.current, ALT_JOIN_TOKEN: altOf(join) }
      : { META_TOKEN: join.current }),
    METRICS_TOKEN: metrics.current,
    ALT_METRICS_TOKEN: altOf(metrics),
  };
  return Object.entries(variables)
    .map(([name, value]) => (value === undefined ? '' : `CACHECTL_${name}=${value}\n`))
    .join('');
}

/**
 * An environment file with other tokens; undefined if it has them. Its changes are numbered, so that
 * `install.sh` can tell a rotation from tokens that were edited on the machine.
 */
export function withTokens(text: string, role: ProcessRole, tokens: Tokens): string | undefined {
  const lines = text.trimEnd().split(/\r?\n/);
  const own = environmentOf(role, tokens);
  const before = lines.filter((line) => OWN_LINE.test(line) && !line.startsWith('#'));
  if (`${before.join('\n')}\n` === own) return undefined;
  const change = Number(/^# Token change (\d+)/m.exec(text)?.[1] ?? 0) + 1;
  return [...lines.filter((line) => !OWN_LINE.test(line)), `# Token change ${change}`, own].join(
    '\n',
  );
}

export interface RotationStep {
  readonly kind: 'accept' | 'switch' | 'retire';
  readonly token: Token;
  /** The processes that must restart before the next step. */
  readonly restarts: readonly ProcessRole[];
}

/** The processes that check each token, and those that present it. */
const USERS: Readonly<
  Record<TokenName, Record<'checking' | 'presenting', readonly ProcessRole[]>>
> = {
  admin: { checking: ['meta'], presenting: [] },
  peer: { checking: ['meta'], presenting: ['meta'] },
  join: { checking: ['meta'], presenting: ['node', 'proxy'] },
  metrics: { checking: ['meta', 'node', 'proxy'], presenting: [] },
};

/**
 * The next step of a rotation. While processes restart, each accepts what any other presents: the new
 * token is first accepted, then presented, and only then is the old one retired.
 */
export function nextStep(
  name: TokenName,
  { current, next, previous }: Token,
  fresh: string,
): RotationStep {
  const { checking, presenting } = USERS[name];
  if (next === undefined && previous === undefined) {
    return { kind: 'accept', token: { current, next: fresh }, restarts: checking };
  }
  if (next !== undefined && presenting.length > 0) {
    return { kind: 'switch', token: { current: next, previous: current }, restarts: presenting };
  }
  return { kind: 'retire', token: { current: next ?? current }, restarts: checking };
}
