/**
 * Forwards messages published at this node to all other nodes, or to those of the shard. Each node
 * delivers them to its own subscribers.
 *
 * Messages are sent over a forwarding connection (`client-compat/forwarder.ts`), in order and at
 * most once, as Pub/Sub allows. They are dropped for a node that is unreachable or too slow. A node
 * of an earlier release refuses the connection or the command, and has no subscribers.
 */
import { isProxy, type MapNode, type NodeId } from '../../model/index.ts';
import { encodeRequest } from '../../base/resp/index.ts';
import { OutputBuffer, type Runtime } from '../../base/runtime/index.ts';
import { slotOfChannel } from '../slots.ts';
import type { Publication } from '../connection/subscriptions.ts';
import { Forwarder } from '../client-compat/forwarder.ts';
import type { DataPath } from '../observability/reports/data-path.ts';
import type { Tenants } from '../tenants/index.ts';
import type { BusyNodes } from '../routing/busy-nodes.ts';
import type { Routing } from '../routing/routing.ts';

interface Load {
  messages: number;
  bytes: number;
}

const MIB = 1024 ** 2;
/**
 * Limits on the messages in flight to one node. With one limit for all nodes, a slow node would cost
 * the others their messages.
 */
const LIMIT: Readonly<Load> = { messages: 50_000, bytes: 64 * MIB };
/** A tenant with little in flight may exceed `LIMIT`, so that another's flood does not drop its messages. */
const LITTLE: Readonly<Load> = { messages: 1000, bytes: MIB };
const LIMIT_WITH_RESERVE: Readonly<Load> = { messages: 58_000, bytes: 72 * MIB };
/** The backoff after a failure to reach a node. */
const RETRY_US = 1_000_000;

interface Line extends Load {
  readonly forwarder: Forwarder;
  readonly byTenant: Map<number, Load>;
}

const fits = ({ messages, bytes }: Load, length: number, limit: Load): boolean =>
  messages < limit.messages && bytes + length <= limit.bytes;

function count(load: Load, messages: 1 | -1, length: number): void {
  load.messages += messages;
  load.bytes += messages * length;
}

interface PublishingHost {
  readonly routing: Routing;
  readonly busyNodes: BusyNodes;
  readonly dataPath: DataPath;
  readonly tenants: Tenants;
}

export class Publications {
  readonly #host: PublishingHost;
  readonly #runtime: Runtime;
  readonly #routing: Routing;
  /** Scratch space for encoding a message. */
  readonly #request = new OutputBuffer(1024);
  /** By the other node's boot id. */
  readonly #lines = new Map<string, Line>();
  /** Unreachable nodes, and when their backoff ends. */
  readonly #unreached = new Map<NodeId, number>();
  /** Messages lost since the last warning. */
  #lost = 0;
  /** Messages lost since the start, by the tenant's number. */
  readonly #lostOf = new Map<number, number>();

  constructor(runtime: Runtime, host: PublishingHost) {
    this.#host = host;
    this.#runtime = runtime;
    this.#routing = host.routing;
  }

  spread({ tenant, kind, channel, message }: Publication): void {
    const nodes = kind === 'shardChannel' ? this.#nodesOf(channel) : this.#routing.nodes.values();
    const request = this.#request;
    request.clear();
    for (const node of nodes) {
      if (node.id === this.#routing.self || node.state === 'down') continue;
      if (request.length === 0) {
        const scope = kind === 'shardChannel' ? 'SHARD' : 'ALL';
        encodeRequest(request, ['DELIVER', String(tenant), scope, channel, message]);
      }
      this.#send(node, tenant, request);
    }
    request.clear();
  }

  /** How many messages of this tenant did not reach another node, since the start. */
  lostOf(tenant: number): number {
    return this.#lostOf.get(tenant) ?? 0;
  }

  /** The total for all tenants. */
  get lostSum(): number {
    return [...this.#lostOf.values()].reduce((sum, lost) => sum + lost, 0);
  }

  close(): void {
    for (const { forwarder } of [...this.#lines.values()]) forwarder.end();
  }

  /** The nodes with a copy of the channel's slot, and all proxies, which may have subscribers. */
  #nodesOf(channel: Uint8Array): MapNode[] {
    const { map, nodes, shardBySlot } = this.#routing;
    const shard = map.shards.at(shardBySlot[slotOfChannel(channel)]);
    const ids: Array<NodeId | null> = shard === undefined ? [] : [shard.primary, ...shard.replicas];
    const holders = ids
      .map((id) => id && nodes.get(id))
      .filter((node) => typeof node === 'object' && node !== null);
    return [...holders, ...[...nodes.values()].filter(isProxy)];
  }

  #send(node: MapNode, tenant: number, request: OutputBuffer): void {
    const { dataPath, tenants } = this.#host;
    dataPath.awaits('pubsub', node.id, tenants.tenantWithNumber(tenant));
    if (this.#runtime.clock.monotonicUs() < (this.#unreached.get(node.id) ?? 0)) {
      this.#lose(tenant);
      return;
    }
    const line = this.#lineTo(node);
    const { length } = request;
    const own = line.byTenant.get(tenant) ?? { messages: 0, bytes: 0 };
    if (!fits(line, length, fits(own, length, LITTLE) ? LIMIT_WITH_RESERVE : LIMIT)) {
      this.#lose(tenant);
      return;
    }
    line.byTenant.set(tenant, own);
    count(line, 1, length);
    count(own, 1, length);
    line.forwarder.forward(
      1,
      (out) => out.append(request.bytes, 0, length),
      (carried) => {
        count(line, -1, length);
        count(own, -1, length);
        if (carried === 'unsent') this.#leaveAlone(node);
        if (typeof carried === 'string') this.#lose(tenant);
        else dataPath.answered('pubsub', node.id);
      },
    );
  }

  #leaveAlone({ id }: MapNode): void {
    this.#unreached.set(id, this.#runtime.clock.monotonicUs() + RETRY_US);
  }

  #lineTo(node: MapNode): Line {
    const { bootId } = node;
    let line = this.#lines.get(bootId);
    if (line === undefined) {
      const end = (): void => {
        this.#lines.delete(bootId);
      };
      const forwarder = new Forwarder(
        this.#runtime,
        this.#routing.endpoints.wayTo(node),
        this.#routing.endpoints.greetingTo(node, 0, 2),
        () => this.#host.busyNodes.sinceBusyUs(node.id),
        end,
      );
      line = { forwarder, byTenant: new Map(), messages: 0, bytes: 0 };
      this.#lines.set(bootId, line);
    }
    return line;
  }

  /** Counts a lost message, and logs at most one warning per second. */
  #lose(tenant: number): void {
    this.#lostOf.set(tenant, this.lostOf(tenant) + 1);
    if (this.#lost++ > 0) return;
    this.#runtime.timers.after(1000, () => {
      const message = 'published messages could not be delivered to another node';
      this.#runtime.log.write('warn', message, { messages: this.#lost });
      this.#lost = 0;
    });
  }
}
