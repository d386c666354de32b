/**
 * The shared state of a simulated ZooKeeper: a log of committed transactions. Each member applies
 * them with its own lag, and serves reads from what it has applied.
 */
import { FAULTS, type ZooKeeperOperation } from '../../../meta/external/zookeeper-codec.ts';

interface Node {
  readonly bytes: Uint8Array;
  /** Restarts at 0 if the node is deleted and created again. */
  readonly version: number;
}

type Tree = Map<string, Node>;

export interface Outcome {
  readonly fault: number;
  readonly version: number;
}

const ANY_VERSION = -1;
const ROOT: Node = { bytes: new Uint8Array(0), version: 0 };

export class ZooKeeperData {
  readonly #committed: Array<readonly ZooKeeperOperation[]> = [];
  readonly #latest = new Replica();

  get length(): number {
    return this.#committed.length;
  }

  at(index: number): readonly ZooKeeperOperation[] {
    return this.#committed[index];
  }

  /** Atomic: all operations apply, or none. */
  commit(operations: readonly ZooKeeperOperation[]): readonly Outcome[] {
    const outcomes = this.#latest.apply(operations);
    if (outcomes.every(({ fault }) => fault === FAULTS.none)) this.#committed.push(operations);
    return outcomes;
  }
}

/** The tree of one member. */
export class Replica {
  #nodes: Tree = new Map([['/', ROOT]]);
  #applied = 0;

  /** Applies what was committed before this call. */
  catchUp(data: ZooKeeperData): void {
    for (; this.#applied < data.length; this.#applied++) this.apply(data.at(this.#applied));
  }

  read(path: string): Node | undefined {
    return this.#nodes.get(path);
  }

  apply(operations: readonly ZooKeeperOperation[]): readonly Outcome[] {
    const changes = operations.some(({ kind }) => kind !== 'check');
    const nodes = changes ? new Map(this.#nodes) : this.#nodes;
    const outcomes: Outcome[] = [];
    for (const operation of operations) {
      const outcome = applyOne(nodes, operation);
      outcomes.push(outcome);
      if (outcome.fault === FAULTS.none) continue;
      while (outcomes.length < operations.length) {
        outcomes.push({ fault: FAULTS.undone, version: 0 });
      }
      return outcomes;
    }
    this.#nodes = nodes;
    return outcomes;
  }
}

function applyOne(nodes: Tree, operation: ZooKeeperOperation): Outcome {
  const { path } = operation;
  const node = nodes.get(path);
  const failed = (fault: number): Outcome => ({ fault, version: 0 });
  if (operation.kind === 'create') {
    const parent = path.slice(0, Math.max(1, path.lastIndexOf('/')));
    if (node !== undefined) return failed(FAULTS.nodeExists);
    if (!nodes.has(parent)) return failed(FAULTS.noNode);
    nodes.set(path, { bytes: operation.bytes, version: 0 });
    return { fault: FAULTS.none, version: 0 };
  }
  if (node === undefined) return failed(FAULTS.noNode);
  const expected = operation.kind === 'delete' ? ANY_VERSION : operation.version;
  if (expected !== ANY_VERSION && expected !== node.version) return failed(FAULTS.badVersion);
  if (operation.kind === 'delete') nodes.delete(path);
  if (operation.kind !== 'setData') return { fault: FAULTS.none, version: 0 };
  const version = node.version + 1;
  nodes.set(path, { bytes: operation.bytes, version });
  return { fault: FAULTS.none, version };
}
