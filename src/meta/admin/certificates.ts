/** Warnings about expiring certificates, for `status` and `doctor`. Imports no schemas. */
import { few, plural } from '../../model/few.ts';
import type { ServingProblem } from './serving.ts';
import type { ClusterStatus, NodeView, PeerView } from './views.ts';

const DAY_MS = 86_400_000;
const WARNING_MS = 30 * DAY_MS;

type Certificates = NonNullable<ClusterStatus['certificates']>;

interface Members {
  readonly peers: ReadonlyArray<Pick<PeerView, 'isReachable' | 'name'>>;
  readonly nodes: ReadonlyArray<Pick<NodeView, 'isAlive' | 'name'>>;
  readonly proxies?: Members['nodes'] | undefined;
}

export function* certificateProblems(
  all: Certificates,
  { peers, nodes, proxies = [] }: Members,
  nowMs: number,
): Iterable<ServingProblem> {
  const expiring = (endsOf: (one: Certificates[number]) => number | undefined) => {
    const found = all.filter((one) => (endsOf(one) ?? Infinity) - nowMs < WARNING_MS);
    if (found.length === 0) return undefined;
    const days = Math.floor((Math.min(...found.map((one) => endsOf(one) ?? 0)) - nowMs) / DAY_MS);
    return `${namesOf(found)} ${days < 0 ? 'has expired' : `expires in ${plural(days, 'day')}`}`;
  };
  const own = expiring(({ certificateEndsMs: endsMs, caEndsMs }) =>
    endsMs === caEndsMs ? undefined : endsMs,
  );
  if (own !== undefined) {
    yield {
      finding: `a certificate of ${own}`,
      remedy:
        'Renew it with: cachectl cert renew, or for all machines from init: cachectl init NAME --renew',
    };
  }
  const ca = expiring(({ caEndsMs }) => caEndsMs);
  if (ca !== undefined) {
    yield {
      finding: `a CA certificate of ${ca}`,
      remedy: 'Replace the CA and all certificates that it issued: see docs/security.md',
    };
  }
  // A member that is down cannot report, and is a problem of its own.
  const isDown = ({ name, role }: Certificates[number]): boolean =>
    role === 'meta'
      ? peers.some((peer) => peer.name === name && !peer.isReachable)
      : [...nodes, ...proxies].some((node) => node.name === name && !node.isAlive);
  const unknown = all.filter((one) => one.certificateEndsMs === undefined && !isDown(one));
  if (unknown.length > 0) {
    yield {
      finding: `the certificate expiry of ${namesOf(unknown)} is unknown`,
      remedy:
        'It has not been reported to this meta leader yet. If this lasts, check the files with: cachectl cert show',
    };
  }
}

function namesOf(members: Certificates): string {
  const names = members.map(({ name, role }) => (role === 'meta' ? `meta peer ${name}` : name));
  return few(names);
}
