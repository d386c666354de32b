import { useState } from 'preact/hooks';
import type { ShardView } from '../meta/admin/index.ts';
import { roughSize } from '../meta/admin/format.ts';
import { addressOf } from './address.ts';
import { CopiesTable } from './copies-table.tsx';
import { FailoverDialog } from './failover-dialog.tsx';
import { Facts, Panel } from './panel.tsx';
import { count } from './format.ts';

interface Props {
  readonly shard: ShardView;
  readonly close: () => void;
}

const MARKS = { healthy: 'well', degraded: 'warn', down: 'bad' } as const;

export function ShardPanel({ shard, close }: Props) {
  const [isFailingOver, setIsFailingOver] = useState(false);
  const { id, health, slotFirst, slotLast, items, bytes, opsPerSecond, copies } = shard;
  return (
    <Panel title={`Shard ${id}`} mark={MARKS[health]} state={health} {...{ close }}>
      <Facts
        rows={[
          ['slots', `${slotFirst} to ${slotLast}`],
          ['keys', `${count(items)}, ${roughSize(bytes)}`],
          ['operations', `${count(opsPerSecond)} per second`],
        ]}
      />
      <div class="actions">
        <button type="button" onClick={() => setIsFailingOver(true)}>
          Fail over …
        </button>
      </div>
      {isFailingOver && <FailoverDialog {...{ shard }} close={() => setIsFailingOver(false)} />}
      <CopiesTable
        by="Node"
        rows={copies.map((copy) => ({
          name: copy.name,
          address: addressOf({ node: copy.node }),
          copy,
        }))}
      />
    </Panel>
  );
}
