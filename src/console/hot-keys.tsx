import { roughSize } from '../meta/admin/format.ts';
import { Absent } from './absent.tsx';
import { addressOf } from './address.ts';
import type { LiveState } from './live.ts';
import { count } from './format.ts';

export function HotKeys({ liveState }: { readonly liveState: LiveState }) {
  const keys = liveState.answers['v1/hotkeys']?.hotKeys;
  return (
    <section class="card" aria-labelledby="keys-title">
      <h2 id="keys-title">Hot keys</h2>
      <Absent {...{ liveState }} path="v1/hotkeys" what="hot keys" />
      {keys?.length === 0 && <p class="quiet">No hot keys.</p>}
      {keys !== undefined && keys.length > 0 && (
        <div class="scroll">
          <table>
            <thead>
              <tr>
                <th scope="col">Key</th>
                <th scope="col">Tenant</th>
                <th scope="col" class="number">
                  Ops/s
                </th>
                <th scope="col" class="number">
                  Bytes/s
                </th>
                <th scope="col">Shard</th>
                <th scope="col">Node</th>
                <th scope="col">Reads</th>
              </tr>
            </thead>
            <tbody>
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
            </tbody>
          </table>
        </div>
      )}
    </section>
  );
}
