import { useState } from 'preact/hooks';
import type { ShardView } from '../meta/admin/index.ts';
import { copyState, lagOf, roughTime } from '../meta/admin/format.ts';
import { useCluster } from './cluster-context.ts';
import { Dialog, Fault, useAttempt } from './dialog.tsx';

interface Props {
  readonly shard: ShardView;
  readonly close: () => void;
}

/** The replica is chosen here, not by the server, so that the dialog shows what will happen. */
export function FailoverDialog({ shard, close }: Props) {
  const { api, refresh } = useCluster();
  const { id, copies } = shard;
  const primary = copies.find(({ role }) => role === 'primary');
  const replicas = copies.filter(({ role, isAlive }) => role === 'replica' && isAlive);
  const best = replicas.find(({ isCaughtUp }) => isCaughtUp) ?? replicas[0];
  const [to, setTo] = useState(best?.node);
  const { error, attempt } = useAttempt();
  const target = replicas.find(({ node }) => node === to);
  const submit = attempt(async () => {
    await api.ask<'shard.failover'>('POST', `v1/shards/${id}/failover`, { to });
    refresh();
    close();
  });
  return (
    <Dialog title={`Fail over shard ${id}`} {...{ close }}>
      {target === undefined ? (
        <p>No live replica can take over.</p>
      ) : (
        <>
          <fieldset>
            <legend>New primary</legend>
            {replicas.map((copy) => (
              <label key={copy.node} class="choice">
                <input
                  type="radio"
                  name="to"
                  checked={copy.node === to}
                  onChange={() => setTo(copy.node)}
                />
                {copy.name}: {copyState(copy)}, {describeLag(lagOf(copy))}
              </label>
            ))}
          </fieldset>
          <p>
            {primary?.name} → {target.name}, without loss: {primary?.name} pauses writes until{' '}
            {target.name} has caught up, then becomes a replica.
          </p>
        </>
      )}
      {error !== undefined && <Fault {...{ error }} />}
      <div class="actions">
        {target !== undefined && (
          <button type="button" class="primary" onClick={submit}>
            Switch to {target.name}
          </button>
        )}
        <button type="button" onClick={close}>
          Cancel
        </button>
      </div>
    </Dialog>
  );
}

const describeLag = (lagMs: number | undefined): string =>
  lagMs === undefined ? 'lag unknown' : `${roughTime(lagMs)} behind`;
