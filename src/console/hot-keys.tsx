import { roughSize } from '../meta/admin/format.ts';
import { Absent } from './absent.tsx';
import { addressOf } from './address.ts';
import type { LiveState } from './live.ts';
import { count } from './format.ts';
import { Card } from './card.tsx';
import { Table } from './table.tsx';

export function HotKeys({ liveState }: { readonly liveState: LiveState }) {
  const keys = liveState.answers['v1/hotkeys']?.hotKeys;
  return (
    <Card title="Hot keys">
      <Absent {...{ liveState }} path="v1/hotkeys" what="hot keys" />
      {keys?.length === 0 && <p class="quiet">No hot keys.</p>}
      {keys !== undefined && keys.length > 0 && (
        <Table
          titles={['Key', 'Tenant', 'Ops/s', 'Bytes/s', 'Shard', 'Node', 'Reads']}
          numbers={['Ops/s', 'Bytes/s']}
        >
          {keys.map((hot) => (
            <tr key={`${hot.tenant} ${hot.shard} ${hot.key}`}>
              <td class="key">
                {hot.key}
                {hot.isCut && <span class="quiet"> … cut</span>}
              </td>
              <td>{hot.tenant}</td>
              <td class="number">{count(hot.opsPerSecond)}</td>
              <td class="number">{roughSize(hot.bytesPerSecond)}</td>
              <td>
                <a href={addressOf({ shard: hot.shard })}>{hot.shard}</a>
              </td>
              <td>{hot.node}</td>
              <td>{hot.isSpread ? 'spread over replicas' : 'on the primary'}</td>
            </tr>
          ))}
        </Table>
      )}
    </Card>
  );
}
