/** Meta peers as local processes. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { PeerPlan } from './peer-plan.ts';

const SCRIPT = join(import.meta.dirname, 'meta-peer.ts');

export interface PeerProcess {
  readonly name: string;
  readonly clientPort: number;
  child: ChildProcess | undefined;
}

export class RealCluster {
  readonly peers: PeerProcess[] = [];
  readonly #plans = new Map<string, PeerPlan>();

  static async start(
    count: number,
    directory: string,
    options: Pick<PeerPlan, 'snapshotEntries' | 'segmentBytesMax'>,
  ): Promise<RealCluster> {
    const cluster = new RealCluster();
    const names = Array.from({ length: count }, (_, index) => `m${index + 1}`);
    const ports = await freePorts(count * 2);
    const peers = names.map((name, index) => ({ name, port: ports[index] }));
    names.forEach((name, index) => {
      const clientPort = ports[count + index];
      const dataDirectory = join(directory, name);
      cluster.#plans.set(name, { name, peers, clientPort, dataDirectory, ...options });
      cluster.peers.push({ name, clientPort, child: undefined });
    });
    await Promise.all(cluster.peers.map((peer) => cluster.startPeer(peer)));
    return cluster;
  }

  /** @throws with the peer's error output if it does not start */
  async startPeer(peer: PeerProcess): Promise<void> {
    const plan = JSON.stringify(this.#plans.get(peer.name));
    const child = spawn(process.execPath, [SCRIPT, plan], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    peer.child = child;
    const message = text(child.stderr);
    const ended = once(child, 'exit').then(async () => {
      // `kill` clears the field first.
      if (peer.child !== child) return;
      throw new Error(`peer ${peer.name} exited: ${await message}`);
    });
    await Promise.race([once(child.stdout, 'data'), ended]);
    ended.catch((error: unknown) => {
      console.error(error);
      process.exitCode = 1;
    });
  }

  async kill(peer: PeerProcess): Promise<void> {
    const { child } = peer;
    if (child === undefined) return;
    peer.child = undefined;
    const exited = once(child, 'exit');
    child.kill('SIGKILL');
    await exited;
  }

  async stop(): Promise<void> {
    await Promise.all(this.peers.map((peer) => this.kill(peer)));
  }
}

export async function freePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer());
  const ports: number[] = [];
  for (const server of servers) {
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = server.address();
    if (address === null || typeof address === 'string') throw new Error('a server has a port');
    ports.push(address.port);
  }
  for (const server of servers) server.close();
  return ports;
}
