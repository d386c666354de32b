/**
 * The one function that decides whether a command runs, and the one that accounts for it
 * afterwards.
 *
 * Each check is one statement of `admit` or `complete`. To list those that no test covers:
 *
 *     npm run mutate -- FILE --removals --tests src/node/admission/,src/node/exec/memory-check
 *
 * A check returns false after it has answered, forwarded or blocked the request. Nothing is charged
 * for a request that is refused or redirected. For a client without restrictions the path allocates
 * nothing.
 */
import type { ShardMap } from '../../model/index.ts';
import type { Auth } from '../auth/index.ts';
import type { TenantLimits } from './tenant-limits.ts';
import type { Call } from '../exec/call.ts';
import type { Command } from '../exec/command.ts';
import { replyTooLong } from '../exec/errors.ts';
import type { AtomicExecution } from '../exec/atomic-execution.ts';

import type { Suspensions } from '../exec/suspensions.ts';
import type { Pause } from './pause.ts';
import type { ProxyHook } from '../proxy-hook.ts';
import type { Tracking } from '../notifications/tracking.ts';
import type { AccessLog } from '../access/access-log.ts';
import { fitsSubscriber, isIdentified, isPermitted, mayAdminister } from './rights.ts';
import type { Way } from '../exec/ways.ts';

/** The checks that only a cluster has. */
interface AdmittingCluster {
  readonly routing: { readonly map: ShardMap };
  readonly auth: Auth;
  readonly limits: TenantLimits;
  readonly router: Record<'isHere' | 'hasWholeCopies', (call: Call, command: Command) => boolean>;
}

export interface AdmissionHost {
  readonly pause: Pick<Pause, 'isOn' | 'blocks'>;
  readonly suspensions: Pick<Suspensions, 'isUsed' | 'blocks'>;
  readonly tracking: Pick<Tracking, 'remember'>;
  readonly atomic: Pick<
    AtomicExecution,
    'exceeded' | 'memory' | 'isRunning' | 'slot' | 'shownMap' | 'hasReplicas'
  >;
  readonly clientMemory: { readonly replyBytesMax: number };
  /** Undefined on a standalone node. */
  readonly cluster: AdmittingCluster | undefined;
  readonly standaloneAuth: { readonly accessLog: AccessLog };
  /** Undefined unless the node is a proxy. */
  readonly proxyHook: ProxyHook | undefined;
}

export class Admission {
  readonly #node: AdmissionHost;

  constructor(node: AdmissionHost) {
    this.#node = node;
  }

  /** Whether this node executes the command now, or queues it after `MULTI`. */
  admit(call: Call, command: Command, way: Way): boolean {
    const { session } = call;
    const { cluster, proxyHook, atomic } = this.#node;
    if (!session.isFree) {
      if (!session.authenticated && proxyHook?.sentinel.answersBeforeLogin(call, command) === true)
        return false;
      // Suspended work goes on after its client has been logged out or disconnected.
      if (!way.isAtomic && !isIdentified(call, command)) return false;
      if (!way.isAtomic && cluster?.auth.hasPlace(call, command) === false) return false;
      if (!isPermitted(call, command, way, this.#node.standaloneAuth.accessLog)) return false;
      if (!fitsSubscriber(call, command, way)) return false;
    }
    if (command.isAdmin && !mayAdminister(call, command, way)) return false;
    const { namespace } = session;
    if (cluster === undefined || namespace === undefined) {
      if (!way.isAtomic && this.#isBlocked(call, command)) return false;
      if (command.changesKeys && !atomic.memory.admits(call, command)) return false;
      return true;
    }
    const { limits, router } = cluster;
    const { tenant, rules } = namespace;
    const isGuarded = rules !== undefined;
    if (isGuarded && way.isNew && !limits.allowsTraffic(call, command, rules)) return false;
    if (!way.isAtomic && this.#isBlocked(call, command)) return false;
    if (way.isRouted && !(proxyHook?.isTurnOf(call, command) ?? router.isHere(call, command)))
      return false;
    if (command.isOnAllKeys) {
      if (session.isToReplica && !router.hasWholeCopies(call, command)) return false;
      if (way.isAtomic && call.domain.slot < 0) {
        // From now on it uses every shard, or reads those that the node leads.
        if (session.isToReplica || command.isWrite) atomic.slot = undefined;
        else atomic.shownMap ??= cluster.routing.map;
      }
    }
    if (isGuarded && !limits.allowsRequest(call, command, rules, way)) return false;
    const needsReplicas =
      tenant.hasDurabilityRules || (way.isAtomic && atomic.hasReplicas !== true);
    if (needsReplicas && !limits.hasReplicas(call, command, tenant, way, atomic)) return false;
    if (command.changesKeys && !atomic.memory.admits(call, command)) return false;
    if (way.isCharged) {
      if (tenant.isMetered && !limits.hasCpu(call, command, tenant)) return false;
      if (tenant.isLimited && !limits.isWithinQuota(call, command, tenant)) return false;
      if (command.isOperation) limits.charge(call, command, tenant);
    }
    if (way.isRouted && proxyHook?.admits(call, command) === false) return false;
    return true;
  }

  /**
   * To be called when an admitted command has run.
   *
   * @param replyStart where its reply begins in `call.out`
   */
  complete(call: Call, command: Command, replyStart: number): void {
    const { atomic } = this.#node;
    if (command.isRead) this.#limitReply(call, replyStart);
    else if (command.changesKeys) atomic.memory.commandEnded(atomic.isRunning);
    if (command.isWrite) this.#node.cluster?.limits.awaitEarlierWrites(call, command);
    if (call.session.isTracking) this.#node.tracking.remember(call, command);
    if (call.failed) countFailure(call, command);
  }

  /** Blocks the client if `CLIENT PAUSE` or the namespace lock applies to the command. */
  #isBlocked(call: Call, command: Command): boolean {
    const { pause, suspensions } = this.#node;
    return (
      (pause.isOn && pause.blocks(call, command)) ||
      (suspensions.isUsed && suspensions.blocks(call, command))
    );
  }

  /** An error in place of a reply for which the client would be disconnected. */
  #limitReply(call: Call, replyStart: number): void {
    const bytes = call.out.length - replyStart + call.lent.bytes;
    const { replyBytesMax } = this.#node.clientMemory;
    if (bytes <= replyBytesMax) return;
    call.out.length = replyStart;
    call.fail((this.#node.atomic.exceeded = replyTooLong(bytes, replyBytesMax)));
  }
}

function countFailure({ session }: Call, command: Command): void {
  command.failed++;
  const tenant = session.namespace?.tenant;
  if (tenant !== undefined && command.isOperation) tenant.byFamily.errors[command.family]++;
}
