/**
 * Shows where a key belongs, and why it may be missing, from what the peers know. Only its primary
 * knows whether it exists, so the command that asks is shown.
 */
import { useEffect, useRef, useState } from 'preact/hooks';
import type { MoveView, ReceiptView, ShardView } from '../meta/admin/index.ts';
import { lossOfShard, placeOfKey, reasonsFor } from '../meta/admin/key-text.ts';
import { moveSourceOf } from '../meta/admin/format.ts';
import { addressOf } from './address.ts';
import { useCluster } from './cluster-context.ts';
import { CopiesTable } from './copies-table.tsx';
import type { LiveState } from './live.ts';
import { Mark } from './mark.tsx';
import { dateAndTime } from './format.ts';
import { whyCommand } from './why-command.ts';
import { Card } from './card.tsx';

interface Wanted {
  readonly key: string;
  readonly tenant: string;
}

const DEFAULT_TENANT = 'default';

export function KeyFinder({ liveState }: { readonly liveState: LiveState }) {
  const [wanted, setWanted] = useState<Wanted>();
  const key = useRef<HTMLInputElement>(null);
  const tenant = useRef<HTMLInputElement>(null);
  const find = (event: Event) => {
    event.preventDefault();
    const name = tenant.current?.value.trim() ?? '';
    setWanted({ key: key.current?.value ?? '', tenant: name === '' ? DEFAULT_TENANT : name });
  };
  const tenants = liveState.answers['v1/tenants']?.tenants ?? [];
  return (
    <Card title="Find a key">
      <form class="line" onSubmit={find}>
        <label class="wide">
          Key
          <input ref={key} type="text" class="key" required autocomplete="off" spellcheck={false} />
        </label>
        <label>
          Tenant
          <input ref={tenant} type="text" list="tenants" placeholder={DEFAULT_TENANT} />
        </label>
        <datalist id="tenants">
          {tenants.map(({ name }) => (
            <option key={name}>{name}</option>
          ))}
        </datalist>
        <button type="submit">Find</button>
      </form>
      {wanted !== undefined && <Found {...{ liveState, wanted }} />}
    </Card>
  );
}

interface FoundProps {
  readonly liveState: LiveState;
  readonly wanted: Wanted;
}

function Found({ liveState, wanted }: FoundProps) {
  const { key, tenant } = wanted;
  const { answers } = liveState;
  const shards = answers['v1/shards']?.shards;
  if (shards === undefined) return <p class="quiet">Loading …</p>;
  const { slot, shard } = placeOfKey(key, shards);
  if (shard === undefined) return <p>The cluster has no shards yet.</p>;
  const move = answers['v1/moves']?.moves.find((one) => one.shard === shard.id);
  const owner = shard.copies.find(({ role, isAlive }) => role === 'primary' && isAlive);
  const load = answers['v1/usage']?.tenants.find((one) => one.tenant === tenant);
  return (
    <section class="found" aria-label="Key details">
      <output>
        <Mark kind={owner === undefined ? 'bad' : 'well'} /> <strong class="key">{key}</strong> has
        slot {slot}, in <a href={addressOf({ shard: shard.id })}>shard {shard.id}</a>.{' '}
        {owner === undefined ? (
          'No node is serving it.'
        ) : (
          <>
            <a href={addressOf({ node: owner.node })}>{owner.name}</a> is its primary.
          </>
        )}
      </output>
      {move !== undefined && (
        <p>
          <Mark kind="busy" /> {describeMove(move)}
        </p>
      )}
      <CopiesTable
        by="Node"
        rows={shard.copies.map((copy) => ({
          name: copy.name,
          address: addressOf({ node: copy.node }),
          copy,
        }))}
      />
      <Reasons key={shard.id} {...{ shard }} evicted={load?.evicted ?? 0} />
      <p>
        To check whether it exists, ask its primary:{' '}
        <code class="command">
          {whyCommand(key, tenant === DEFAULT_TENANT ? undefined : tenant)}
        </code>
      </p>
    </section>
  );
}

function describeMove(move: MoveView): string {
  const way = `from ${moveSourceOf(move) ?? 'none'} to ${move.toName ?? 'none'}`;
  return `The shard is being moved ${way}: ${move.isPaused ? 'paused' : move.phase}. It keeps its keys.`;
}

interface ReasonsProps {
  readonly shard: ShardView;
  readonly evicted: number;
}

/** Reloads the receipts when the epoch changes, as it does in a failover. */
function Reasons({ shard: { id, epoch }, evicted }: ReasonsProps) {
  const { api } = useCluster();
  const [receipts, setReceipts] = useState<readonly ReceiptView[] | 'unknown'>();
  useEffect(() => {
    let isMeant = true;
    const take = (found: readonly ReceiptView[] | 'unknown') => {
      if (isMeant) setReceipts(found);
    };
    api
      .ask<'receipt.list'>('GET', `v1/receipts?shard=${id}`)
      .then((answer) => take(answer.receipts))
      .catch(() => take('unknown'));
    return () => {
      isMeant = false;
    };
  }, [api, id, epoch]);
  if (receipts === undefined) return <p class="quiet">Loading …</p>;
  const lost = receipts === 'unknown' ? undefined : lossOfShard(receipts, dateAndTime);
  const since = 'since its nodes started';
  return (
    <div>
      <h3>If the key is missing</h3>
      <ul class="reasons">
        {reasonsFor({ evicted, expired: undefined, since }, lost).map((reason) => (
          <li key={reason}>{reason}</li>
        ))}
      </ul>
      {receipts === 'unknown' && (
        <p>
          <Mark kind="warn" /> Failover receipts could not be loaded.
        </p>
      )}
    </div>
  );
}
