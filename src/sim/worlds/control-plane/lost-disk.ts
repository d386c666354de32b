/**
 * What becomes of a meta peer whose disk is lost: the operator of the world takes it out of the group
 * and adds it anew, as docs/operations.md has it. One disk is lost in a run at most, since of three
 * peers no more may be without what they have said.
 */
import type { MetaPeer } from '../../../meta/index.ts';
import type { RaftCore } from '../../../raft/core.ts';
import type { SimProcess } from '../../kernel/process.ts';
import type { Simulation } from '../../kernel/simulation.ts';
import { META_PEERS } from './scenario.ts';

const LOOK_US = 1_000_000;
const TIMEOUT_MS = 2000;

interface Host {
  readonly simulation: Simulation;
  /** Where the meta peers listen. */
  readonly port: number;
  /** The core of a process that runs. */
  coreOf(process: SimProcess): RaftCore | undefined;
  leading(): { readonly process: SimProcess; readonly peer: MetaPeer } | undefined;
}

export class LostDisk {
  readonly #host: Host;
  #process: SimProcess | undefined;
  #isBack = false;

  constructor(host: Host) {
    this.#host = host;
  }

  /** To be told of each meta peer that is about to open its data. */
  opens(process: SimProcess): void {
    if (process.life === 1 || process.disk.bytesUsed > 0 || this.#process === process) return;
    this.#process = process;
    this.#look();
  }

  /** Whether the group can do without this peer from now on. */
  isSpare(process: SimProcess): boolean {
    const { simulation } = this.#host;
    const peers = META_PEERS.map((name) => simulation.processNamed(name));
    // Where it has not started yet nobody has been told of its disk.
    const lost = this.#process ?? peers.find((peer) => peer?.disk.bytesUsed === 0);
    return lost === undefined || lost === process || this.#votes(lost);
  }

  /** Whether it is known to all who may lead that the peer counts, with the disk that it has now. */
  #votes(lost: SimProcess): boolean {
    const { simulation, coreOf } = this.#host;
    const id = coreOf(lost)?.id;
    return simulation.processes.some((process) => {
      const log = coreOf(process)?.log;
      if (log === undefined || id === undefined) return false;
      const { voters, votersOutgoing } = log.configurationAt(log.commit);
      return voters.includes(id) && votersOutgoing.length === 0;
    });
  }

  #look(): void {
    const { simulation } = this.#host;
    simulation.schedule(LOOK_US, 'operator', () => {
      this.#bringBack();
      this.#look();
    });
  }

  #bringBack(): void {
    const { simulation, port, coreOf, leading } = this.#host;
    const lost = this.#process;
    const id = lost === undefined ? undefined : coreOf(lost)?.id;
    const leader = leading();
    if (lost === undefined || id === undefined || leader === undefined) return;
    const { process, peer } = leader;
    if (coreOf(process)?.log.configuration.addresses.has(id) === true) {
      if (!this.#isBack && this.#votes(lost)) {
        this.#isBack = true;
        simulation.note(lost, 'votes again, with a new disk');
        simulation.reachable('control: a peer that lost its disk votes again');
      }
      return;
    }
    const { name } = lost;
    const isKnown = peer.peers().some((one) => one.name === name);
    const [method, body] = isKnown
      ? ['meta.remove', { name }]
      : ['meta.add', { name, address: `${name}:${port}` }];
    simulation.note(process, `receives the request ${method} ${name}`);
    process.enter(process.life, 'operator', () => peer.call(method, body, TIMEOUT_MS, () => {}));
  }
}
