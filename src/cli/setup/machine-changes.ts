/**
 * Takes a machine out of a running cluster, or lets a rebuilt one back in.
 *
 * Nothing changes until all checks have passed. New peers and copies are then added before old ones
 * are removed, and no copy is ever discarded. Each step can be repeated, so an interrupted change is
 * finished by running it again.
 */
import { CachectlError } from '../../model/errors.ts';
import { few } from '../../model/few.ts';
import { FIRST_FEATURE_VERSION, hasFeature, isProxy } from '../../model/index.ts';
import { parseAddress } from '../../model/quantities.ts';
import type {
  NodeView,
  OperationInput,
  OperationName,
  OperationOutput,
  PeerView,
} from '../../meta/admin/index.ts';
import { askIdentity, type IdentityAnswer } from '../../meta/group/index.ts';
import { clock } from '../../base/runtime/node/clock.ts';
import { createRuntime } from '../../base/runtime/node/index.ts';
import type { ClusterTarget } from '../admin/cluster-target.ts';
import { unlessGone } from '../admin/drain-command.ts';
import { networkTo } from '../admin/target-network.ts';
import { failWhereAborted, untilOver } from '../admin/wait-for-moves.ts';
import { pause } from '../output/pause.ts';
import { withProgress } from '../output/progress.ts';
import { wholeName } from '../processes/whole-name.ts';
import type { ClusterDirectory } from './cluster-directory.ts';
import type { Peer } from './config-edits.ts';
import { weaknessesOf } from './init-report.ts';
import { isSame, ROLE_NAMES, rolesOf, withoutMachine, type Machine } from './inventory.ts';
import { addressOf, PORTS } from './machine-files.ts';
import { quorumObstacle, shardObstacle, type Obstacle } from './removal-checks.ts';

const POLL_MS = 250;
/** An obstacle counts only after this long: a new meta leader has not heard from everyone yet. */
const SETTLE_MS = 2000;
/** A machine that was just started gets this many request timeouts to appear. */
const START_TIMEOUTS = 3;
/** The limit for a change of the meta peers, in which a new one copies the metadata. */
const PEER_CHANGE_MS = 60_000;
const PLANS_MAX = 5;

/** What a command provides. */
export interface Operator {
  readonly target: ClusterTarget;
  readonly timeoutMs: number;
  ask<Name extends OperationName>(
    name: Name,
    input: OperationInput<Name>,
  ): Promise<OperationOutput<Name>>;
  untilEmpty(node: NodeView): Promise<NodeView>;
  /** Undefined: the user has confirmed in advance. */
  readonly confirm: ((question: string) => Promise<void>) | undefined;
  say(text: string): void;
  warn(text: string): void;
}

interface Survey {
  readonly peers: readonly PeerView[];
  readonly nodes: readonly NodeView[];
  /** Machines whose meta peer runs with an empty disk, and waits to be added. */
  readonly waiting: readonly Machine[];
}

export class MachineChanges {
  readonly #directory: ClusterDirectory;
  readonly #operator: Operator;
  readonly #machines: readonly Machine[];
  /** Peers on an external store join and leave by themselves. */
  readonly #hasStore: boolean;

  /** @throws {CachectlError} if a config file is invalid, which must not be found halfway */
  constructor(directory: ClusterDirectory, operator: Operator) {
    this.#directory = directory;
    this.#operator = operator;
    this.#machines = directory.inventory().machines;
    this.#hasStore = this.#machines
      .flatMap((machine) => rolesOf(machine).map((role) => directory.settingsOf(machine, role)))
      .some((settings) => settings?.['store'] !== undefined);
  }

  /**
   * @returns the meta peers that remain
   * @throws {CachectlError} `ERR_CACHECTL_CONFLICT` if the removal is not safe
   */
  async remove(machine: Machine): Promise<readonly Peer[]> {
    const operator = this.#operator;
    const failure = `cannot remove ${machine.host}`;
    const replacement = this.#machines.find(({ replaces }) => replaces === machine.host);
    if (replacement !== undefined) await this.#untilRunning(replacement, failure);
    const { peers, nodes, waiting } = await this.#unlessBlocked(
      failure,
      SETTLE_MS,
      async (survey) => this.#obstacleToRemoving(machine, survey),
    );
    const leaving = this.#nodesOn(machine, nodes);
    const after = withoutMachine(this.#directory.inventory(), machine).machines;
    for (const weakness of weaknessesOf(after)) operator.warn(weakness);
    if (machine.proxy !== undefined) {
      operator.warn(
        `move the clients of its proxy, ${addressOf(machine, 'proxy')}: it stops serving once it is removed`,
      );
    }
    if (operator.confirm !== undefined) {
      // For its warnings, such as of evictions.
      if (leaving.length > 0) await operator.ask('node.plan-drain', { node: leaving[0].id });
      await operator.confirm(`Drain ${machine.host} and remove it from the cluster?`);
    }
    for (const other of waiting) if (other.host !== machine.host) await this.#addPeer(other);
    await this.#drain(leaving);
    const peer = this.#peerOn(machine, peers);
    if (peer !== undefined && !this.#hasStore) {
      // The drain may have taken long.
      await this.#unlessBlocked(
        `${machine.host} is drained, but keeps its meta peer`,
        SETTLE_MS,
        (now) =>
          quorumObstacle(
            now.peers.filter(({ name }) => name !== peer.name),
            0,
          ),
        false,
      );
      await this.#removePeer(peer.name);
    }
    if (replacement?.node !== undefined) await this.#rebalance();
    const { peers: remaining } = await operator.ask('meta.peers', {});
    return remaining.filter(({ name }) => name !== peer?.name);
  }

  /** Revokes its certificate in the cluster. Returns why that was not possible. */
  async revoke(machine: Machine): Promise<string | undefined> {
    const revocation = this.#directory.revocationOf(machine);
    if (revocation === undefined) return 'its certificate is missing, or has no name of its own';
    if (!(await this.canRevoke())) {
      return 'that needs feature version 4. Upgrade, run cachectl upgrade finalize, and repeat this command';
    }
    await this.#takeLeadershipFrom(machine);
    const isReused = this.#machines.some(
      (one) => one.host === machine.host && !isSame(one, machine),
    );
    const host = isReused ? undefined : machine.host;
    await this.#operator.ask('certificate.revoke', { ...revocation, host });
    const other = this.#directory.otherCertificateOf(machine);
    return other && `it uses the certificate ${other}. Revoke that at its CA, and use --tls-crl`;
  }

  /** On an external store its peer is still a member, and no other member could reach it as the leader. */
  async #takeLeadershipFrom({ meta }: Machine): Promise<void> {
    if (!this.#hasStore || meta === undefined) return;
    const leaderOf = (peers: readonly PeerView[]) => peers.find(({ role }) => role === 'leader');
    if (leaderOf((await this.#operator.ask('meta.peers', {})).peers)?.name !== meta) return;
    await this.#operator.ask('meta.transfer-leader', {});
    await this.#untilPeers(
      `${meta} still leads`,
      (peers) => (leaderOf(peers)?.name ?? meta) !== meta,
    );
  }

  async canRevoke(): Promise<boolean> {
    const { featureVersion = FIRST_FEATURE_VERSION } = await this.#operator.ask(
      'cluster.status',
      {},
    );
    return hasFeature(featureVersion, 'revocations');
  }

  /** Its node and proxy rejoin by themselves, but a meta peer with an empty disk is a new member. */
  async rejoin(machine: Machine): Promise<void> {
    const failure = `${machine.host} cannot rejoin`;
    const { peers, waiting } = await this.#untilRunning(machine, failure);
    if (waiting.some(({ host }) => host === machine.host)) {
      const lost = this.#peerOn(machine, peers);
      if (lost !== undefined) await this.#removePeer(lost.name);
      await this.#addPeer(machine);
    }
    if (machine.node !== undefined) await this.#rebalance();
  }

  async #obstacleToRemoving(machine: Machine, survey: Survey): Promise<Obstacle | undefined> {
    const { peers, nodes, waiting } = survey;
    const own = this.#peerOn(machine, peers);
    const rebuilt = waiting.find((one) => one.host !== machine.host && this.#peerOn(one, peers));
    if (rebuilt !== undefined) {
      const hint = `Add it again first, with --replace ${rebuilt.host}.`;
      return { reason: `the meta peer on ${rebuilt.host} has lost its disk`, hint };
    }
    const staying = peers.filter((peer) => peer !== own && (peer.isReachable || !this.#hasStore));
    const joining = waiting.filter(({ host }) => host !== machine.host).length;
    const { shards } = await this.#operator.ask('shard.list', {});
    return (
      (own && quorumObstacle(staying, joining)) ??
      shardObstacle(this.#nodesOn(machine, nodes), nodes, shards)
    );
  }

  async #untilRunning(machine: Machine, failure: string): Promise<Survey> {
    return this.#unlessBlocked(failure, START_TIMEOUTS * this.#operator.timeoutMs, (survey) => {
      const live = survey.nodes.filter((node) => node.isAlive);
      const isRunning = {
        meta:
          this.#peerOn(machine, survey.peers)?.isReachable === true ||
          survey.waiting.some(({ host }) => host === machine.host),
        node: this.#nodesOn(machine, live).length > 0,
        proxy: live.some((one) => isProxy(one) && this.#isOn(machine, machine.proxy, one)),
      };
      const missing = rolesOf(machine).filter((role) => !isRunning[role]);
      if (missing.length === 0) return undefined;
      const names = few(missing.map((role) => `${ROLE_NAMES[role]} ${machine[role]}`));
      return {
        reason: `on ${machine.host}, these are not running: ${names}`,
        hint: `Start them from ${this.#directory.folderOf(machine)}, and repeat this command.`,
      };
    });
  }

  /** Surveys the cluster until there is no obstacle, for at most `limitMs`. */
  async #unlessBlocked(
    failure: string,
    limitMs: number,
    obstacleIn: (survey: Survey) => Promise<Obstacle | undefined> | Obstacle | undefined,
    isUnchanged = true,
  ): Promise<Survey> {
    const endUs = clock.monotonicUs() + limitMs * 1000;
    return withProgress('checking the cluster', async () => {
      for (;;) {
        const survey = await this.#survey();
        const obstacle = await obstacleIn(survey);
        if (obstacle === undefined) return survey;
        if (clock.monotonicUs() > endUs) {
          const message = `${failure}: ${obstacle.reason}${isUnchanged ? '. Nothing was changed' : ''}`;
          throw new CachectlError('ERR_CACHECTL_CONFLICT', message, { hint: obstacle.hint });
        }
        await pause(POLL_MS);
      }
    });
  }

  async #survey(): Promise<Survey> {
    const { peers } = await this.#operator.ask('meta.peers', {});
    const { nodes } = await this.#operator.ask('node.list', {});
    const absent = this.#machines.filter(
      (one) =>
        one.meta !== undefined && !this.#hasStore && this.#peerOn(one, peers)?.isReachable !== true,
    );
    const answers = await Promise.all(absent.map(async (one) => this.#askIdentity(one)));
    const waiting = absent.filter((_, index) => {
      const answer = answers[index];
      return answer.kind === 'identity' && answer.identity.holds === 'nothing';
    });
    return { peers, nodes, waiting };
  }

  async #askIdentity({ host }: Machine): Promise<IdentityAnswer> {
    const { target, timeoutMs } = this.#operator;
    const network = await networkTo(target.tlsCa);
    const runtime = { ...createRuntime({ log: { level: 'silent' } }), network };
    const question = { address: { host, port: PORTS.meta.main }, token: target.token };
    return new Promise((resolve) => {
      askIdentity(runtime, question, Math.min(timeoutMs, SETTLE_MS), resolve);
    });
  }

  /** By address, or by name unless the process has moved to another of the machines. */
  #isOn(
    machine: Machine,
    name: string | undefined,
    process: { name: string; host: string | undefined },
  ): boolean {
    if (process.host === machine.host) return true;
    return (
      wholeName(process.name) === name && this.#machines.every(({ host }) => host !== process.host)
    );
  }

  #nodesOn(machine: Machine, nodes: readonly NodeView[]): NodeView[] {
    return nodes.filter((node) => !isProxy(node) && this.#isOn(machine, machine.node, node));
  }

  #peerOn(machine: Machine, peers: readonly PeerView[]): PeerView | undefined {
    return peers.find(({ name, address }) =>
      this.#isOn(machine, machine.meta, { name, host: parseAddress(address)?.host }),
    );
  }

  async #addPeer(machine: Machine): Promise<void> {
    const name = machine.meta ?? '';
    await this.#operator.ask('meta.add', { name, address: addressOf(machine, 'meta') });
    await this.#untilPeers(`${name} does not vote yet`, (peers) =>
      peers.some((peer) => peer.name === name && peer.isVoter && peer.isReachable),
    );
    this.#operator.say(`Added the meta peer ${name}.`);
  }

  async #removePeer(name: string): Promise<void> {
    await this.#operator.ask('meta.remove', { name });
    await this.#untilPeers(`${name} is still a member`, (peers) =>
      peers.every((peer) => peer.name !== name),
    );
    this.#operator.say(`Removed the meta peer ${name}.`);
  }

  async #untilPeers(
    reason: string,
    isDone: (peers: readonly PeerView[]) => boolean,
  ): Promise<void> {
    const obstacle = { reason, hint: 'See `cachectl meta peers`, and repeat this command.' };
    const check = ({ peers }: Survey) => (isDone(peers) ? undefined : obstacle);
    await this.#unlessBlocked(
      'the change of the meta peers is incomplete',
      PEER_CHANGE_MS,
      check,
      false,
    );
  }

  /** The cluster forgets the nodes once they are empty and stopped. */
  async #drain(nodes: readonly NodeView[]): Promise<void> {
    const operator = this.#operator;
    // All are drained before the wait, so that shards do not move from one to the next.
    for (const { id } of nodes) {
      await operator.ask('node.drain', { node: id, isLeaving: true }).catch(unlessGone);
    }
    await Promise.all(nodes.map(async (node) => operator.untilEmpty(node)));
    if (nodes.length > 0) operator.say(`Drained ${few(nodes.map(({ name }) => name))}.`);
  }

  /** Gives a new node its share. The cluster is sound without it, so a failure is only a warning. */
  async #rebalance(): Promise<void> {
    const operator = this.#operator;
    for (let attempt = 1; ; attempt++) {
      try {
        const { plan, moves } = await operator.ask('rebalance.plan', {});
        const begun =
          moves.length === 0 ? [] : (await operator.ask('rebalance.apply', { plan })).moves;
        const list = async () => (await operator.ask('move.list', { all: true })).moves;
        failWhereAborted(await untilOver(begun, list));
        return;
      } catch (error) {
        if (!(error instanceof CachectlError)) throw error;
        if (error.code !== 'ERR_CACHECTL_CONFLICT' || attempt === PLANS_MAX) {
          operator.warn(`the shards are not balanced (${error.message}): run cachectl rebalance`);
          return;
        }
        await pause(attempt * POLL_MS);
      }
    }
  }
}
