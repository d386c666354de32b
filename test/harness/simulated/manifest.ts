/** Applies manifests to a simulated meta group. */
import { AdminWorld } from './meta.ts';
import { StubNode } from './stub-node.ts';
import type { RpcOutcome } from '../../../src/rpc/index.ts';
import {
  changesOf,
  executePlan,
  manifestDocument,
  manifestText,
  parseManifest,
  planChanges,
  readLiveState,
  readSecretHashes,
  resolveSecrets,
  undoneRotations,
  type Ask,
  type Change,
} from '../../../src/tools/manifest/index.ts';

export interface ApplyOptions {
  readonly prunes?: boolean;
  readonly isDryRun?: boolean;
  readonly overlapMs?: number;
  readonly disconnect?: boolean;
  /** Runs between planning and executing. */
  readonly meanwhile?: () => void;
  /** The connection is lost after this many writes. */
  readonly writesMax?: number;
}

export class ManifestWorld extends AdminWorld {
  /** The number of admin calls so far. */
  calls = 0;
  /** The logins whose rotation the last manifest would undo. */
  undone: string[] = [];

  readonly ask: Ask = async (name, input) => {
    this.calls++;
    // Round-trip through JSON, as the wire does.
    const body: unknown = JSON.parse(JSON.stringify(input));
    const outcome = await new Promise<RpcOutcome>((resolve) => {
      this.leader.call(name, body, 10_000, resolve);
    });
    if (!outcome.ok) throw outcome.error;
    return outcome.body as never;
  };

  /** The secret `{ env: NAME }` is `secret-of-NAME`. */
  async apply(text: string, options: ApplyOptions = {}): Promise<Change[]> {
    const { prunes = false, overlapMs, disconnect = false, isDryRun = false, meanwhile } = options;
    const manifest = parseManifest([{ name: 'cluster.yaml', text }]);
    const { secrets } = resolveSecrets(manifest, ({ env }) => `secret-of-${env}`);
    const live = await this.settled(readLiveState(this.ask));
    const hashes = await this.settled(readSecretHashes(this.ask));
    const { random, clock } = this.leader.runtime;
    const terms = { prunes, overlapMs, disconnect, secrets, hashes, random };
    const plan = planChanges(manifest, live, { ...terms, nowMs: clock.wallUs() / 1000 });
    this.undone = [
      ...(await this.settled(undoneRotations(this.ask, manifest, live, terms))).keys(),
    ];
    meanwhile?.();
    let { writesMax: writesLeft = Infinity } = options;
    const ask: Ask = async (name, input) => {
      if (writesLeft-- <= 0) throw new Error('interrupted');
      return this.ask(name, input);
    };
    if (!isDryRun) await this.settled(executePlan(plan, ask, () => {}));
    return changesOf(plan);
  }

  /** Starts a node, because a rollout needs one. */
  finishRollouts(): void {
    const node = new StubNode(this, 'n1');
    this.until('the node has a lease', () => node.holdsLease);
    node.client?.call('node.details', { id: node.id, takesOneShard: true }, 1000, () => {});
    this.run(10);
    const phases = () => this.call('rollout.status', {}).rollouts.map(({ phase }) => phase);
    this.until('rollouts end', () => phases().every((phase) => phase === 'done'), 60_000);
  }

  async manifest(): Promise<string> {
    return manifestText(manifestDocument(await this.settled(readLiveState(this.ask))));
  }
}
