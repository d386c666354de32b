/**
 * `cachectl dev` on a terminal: a live view of the cluster, and keys that inject faults.
 *
 * The terminal is always restored: at the end of `play`, or else when the process exits.
 */
import { plural } from '../../model/few.ts';
import { CachectlError } from '../../model/errors.ts';
import { clock } from '../../base/runtime/node/clock.ts';
import { random } from '../../base/runtime/node/random.ts';
import { addresses } from '../input/kinds.ts';
import { LOCAL_NODES_MAX, type LocalCluster } from './local-cluster.ts';
import type { LocalPart } from '../processes/local-part.ts';
import { pause } from '../output/pause.ts';
import { AdminLine, reasonOf, type ClusterView } from './admin-line.ts';
import { LiveRegion } from './live-region.ts';
import { picture } from './picture.ts';
import { SampleTraffic } from './sample-traffic.ts';
import { inSeconds, Story } from './story.ts';

const POLL_MS = 500;
const FREEZE_MS = 5000;
const PARTITION_MS = 8000;
const STORY_LINES = 8;
/** After this long, an unhealthy cluster is no longer shown as starting. */
const STARTS_US_MAX = 10_000_000;
const CTRL_C = '\u0003';

export class DevSession {
  readonly #cluster: LocalCluster;
  readonly #admin: AdminLine;
  readonly #story = new Story();
  /** Processes killed with a key, whose exit has not been seen yet. */
  readonly #killed = new Set<string>();
  #region: LiveRegion | undefined;
  #view: ClusterView | undefined;
  /** Whether the cluster has been healthy once, or its start-up time has passed. */
  #hasStarted = false;
  #firstSeenUs: number | undefined;
  #trouble: string | undefined;
  #traffic: SampleTraffic | undefined;
  /** Whether to rebalance once the cluster is healthy, because a node may have no shards. */
  #isToRebalance = true;
  readonly #onKeys = (keys: string) => {
    for (const key of keys) this.#onKey(key);
  };
  readonly #onExit = () => this.#restoreTerminal();

  constructor(cluster: LocalCluster) {
    this.#cluster = cluster;
    const meta = addresses.parse(cluster.metaAddresses);
    if (meta === undefined) throw new Error(`no addresses: ${cluster.metaAddresses}`);
    this.#admin = new AdminLine(meta, cluster.token);
  }

  /** Runs until `stopped`. The terminal is in raw mode, so `q` and Ctrl-C raise SIGINT here. */
  async play(stopped: Promise<void>): Promise<void> {
    const { stdin, stdout } = process;
    process.once('exit', this.#onExit);
    stdin.setRawMode(true).setEncoding('utf8').on('data', this.#onKeys).resume();
    this.#region = new LiveRegion(stdout);
    const end = stopped.then(() => 'stopped' as const);
    try {
      while ((await Promise.race([this.#poll(), end])) !== 'stopped') {
        this.#draw();
        await Promise.race([pause(POLL_MS), end]);
      }
    } finally {
      this.#restoreTerminal();
      process.off('exit', this.#onExit);
      this.#admin.close();
      await this.#traffic?.stop();
    }
  }

  #restoreTerminal(): void {
    const { stdin } = process;
    stdin.off('data', this.#onKeys).pause();
    if (stdin.isTTY) stdin.setRawMode(false);
    this.#region?.end();
    this.#region = undefined;
  }

  async #poll(): Promise<void> {
    try {
      this.#view = await this.#admin.poll();
      this.#firstSeenUs ??= clock.monotonicUs();
      this.#hasStarted ||=
        this.#view.status.health === 'healthy' ||
        clock.monotonicUs() - this.#firstSeenUs > STARTS_US_MAX;
      this.#trouble = undefined;
      this.#story.see(this.#view);
      if (this.#isToRebalance) await this.#rebalance(this.#view);
    } catch (error) {
      this.#trouble = reasonOf(error);
    }
  }

  #draw(): void {
    const { metas, nodes } = this.#cluster;
    this.#region?.draw(
      picture(
        {
          metas,
          nodes,
          view: this.#view,
          hasStarted: this.#hasStarted,
          trouble: this.#trouble,
          traffic: this.#traffic?.rates(),
          story: this.#story.last(STORY_LINES),
        },
        { rows: process.stdout.rows - 1, columns: process.stdout.columns },
      ),
    );
  }

  #onKey(key: string): void {
    if (key === 'q' || key === CTRL_C) {
      process.kill(process.pid, 'SIGINT');
      return;
    }
    const actions: Readonly<Record<string, () => void | Promise<void>>> = {
      k: () => this.#kill(),
      p: () => this.#partition(),
      f: () => this.#freeze(),
      a: async () => this.#add(),
      r: async () => this.#restart(),
      t: async () => this.#toggleTraffic(),
    };
    const action = Object.hasOwn(actions, key) ? actions[key] : undefined;
    if (action === undefined) return;
    void (async () => {
      try {
        await action();
      } catch (error) {
        this.#story.announce(reasonOf(error));
      }
      this.#draw();
    })();
    this.#draw();
  }

  /** Adds a message to the event log, such as the output of a child process. */
  announce(message: string): void {
    for (const line of message.split('\n')) this.#story.announce(line);
    this.#draw();
  }

  /** Handles the exit of a child process, whatever caused it. */
  ended({ name }: LocalPart, how: string): void {
    if (!this.#killed.delete(name)) this.#story.hurt(name, `exited (${how})`);
    this.#draw();
  }

  #kill(): void {
    const part = this.#primary();
    if (part === undefined) return;
    this.#killed.add(part.name);
    part.kill();
    this.#story.hurt(part.name, 'was killed');
  }

  #partition(): void {
    const part = this.#primary();
    if (part === undefined) return;
    part.cutOff(PARTITION_MS);
    this.#story.hurt(part.name, 'was cut off');
    const message = `  from the others, for ${PARTITION_MS / 1000} s; clients still reach it`;
    this.#story.announce(message);
    this.#isToRebalance = true;
  }

  #freeze(): void {
    const part = this.#primary();
    if (part === undefined) return;
    part.freeze(FREEZE_MS);
    this.#story.hurt(part.name, 'was frozen');
    this.#isToRebalance = true;
  }

  /** A random node that has primaries and no injected fault. */
  #primary(): LocalPart | undefined {
    const serving = this.#view?.status.nodes.filter((node) => node.isAlive && node.primaries > 0);
    const names = new Set(serving?.map(({ name }) => name));
    const parts = this.#cluster.nodes.filter(
      ({ name, state }) => names.has(name) && state === 'running',
    );
    if (parts.length === 0) this.#story.announce('no node is a primary: nothing to do');
    return parts[random.uint32() % parts.length];
  }

  async #add(): Promise<void> {
    if (this.#cluster.nodes.length >= LOCAL_NODES_MAX) {
      this.#story.announce(`cannot add a node: the limit is ${LOCAL_NODES_MAX}`);
      return;
    }
    this.#story.announce('adding a node');
    const { name } = await this.#cluster.addNode();
    this.#story.announce(`${name} started; shards move to it once the cluster is healthy`);
    this.#isToRebalance = true;
  }

  async #restart(): Promise<void> {
    const { metas, nodes } = this.#cluster;
    const ended = [...metas, ...nodes].filter(({ state }) => state === 'ended');
    if (ended.length === 0) this.#story.announce('no killed process to restart');
    await Promise.all(
      ended.map(async (part) => {
        await part.start();
        this.#story.announce(`${part.name} restarted with empty memory`);
        if (part.plan.role === 'node') this.#isToRebalance = true;
      }),
    );
  }

  async #rebalance({ status }: ClusterView): Promise<void> {
    const started = this.#cluster.nodes.filter(({ state }) => state !== 'ended');
    if (!started.every(({ state }) => state === 'running')) return;
    const up = new Set(status.nodes.filter(({ isAlive }) => isAlive).map(({ name }) => name));
    const isWhole = status.shards.healthy === status.shards.total && status.moves.active === 0;
    if (!isWhole || !started.every(({ name }) => up.has(name))) return;
    try {
      const begun = await this.#admin.rebalance();
      this.#isToRebalance = false;
      if (begun > 0) this.#story.announce(`rebalancing: ${plural(begun, 'move')}`);
    } catch (error) {
      // The cluster changed after the plan was made; the next poll plans again.
      if (!(error instanceof CachectlError && error.code === 'ERR_CACHECTL_CONFLICT')) throw error;
    }
  }

  async #toggleTraffic(): Promise<void> {
    const running = this.#traffic;
    if (running !== undefined) {
      this.#traffic = undefined;
      await running.stop();
      return;
    }
    const seeds = this.#cluster.nodes.map(({ plan }) => plan.address);
    const traffic = await SampleTraffic.start(seeds, (writes, longestMs, reason) => {
      const message = `traffic: ${plural(writes, 'write')} waited, ${inSeconds(longestMs)} at most (${reason})`;
      this.#story.announce(message);
    });
    if (this.#traffic === undefined) this.#traffic = traffic;
    else await traffic.stop();
  }
}
