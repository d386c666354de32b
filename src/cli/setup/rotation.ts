/** Advances the rotation of a token by one step, in the files of `init`. */
import { CachectlError } from '../../model/errors.ts';
import { few } from '../../model/few.ts';
import { askIdentity, type IdentityAnswer } from '../../meta/group/index.ts';
import { createRuntime } from '../../base/runtime/node/index.ts';
import { callerNetwork } from '../tls/running-tls.ts';
import type { ClusterDirectory } from './cluster-directory.ts';
import { ROLE_NAMES, type Machine } from './inventory.ts';
import { PORTS } from './machine-files.ts';
import { newSecret } from './token-files.ts';
import { nextStep, type RotationStep, type TokenName } from './tokens.ts';

interface RotationHost {
  readonly timeoutMs: number;
  confirm(question: string): Promise<void>;
  /** Whether the cluster's feature version excludes the releases that know no peer token. */
  isUpgraded(): Promise<boolean>;
}

/**
 * @returns the machines whose files have changed, and what the operator must do next
 * @throws {CachectlError} `ERR_CACHECTL_CONFLICT` if a meta peer lacks the previous step, or could not start
 * from the new files
 */
export async function rotate(
  directory: ClusterDirectory,
  name: TokenName,
  host: RotationHost,
): Promise<{ updated: Machine[]; steps: string[] }> {
  const { tokens } = directory;
  const { admin, peer } = tokens.all();
  if (name === 'peer' && peer === undefined) {
    const hint = 'Rotate the admin token first, which gives the peers their own.';
    throw new CachectlError('ERR_CACHECTL_CONFLICT', 'this cluster has no peer token', { hint });
  }
  if (name === 'admin' && peer === undefined && !(await host.isUpgraded())) {
    const message = 'rotating the admin token needs feature version 4. Nothing was changed';
    const hint = 'Upgrade all processes, then run: cachectl upgrade finalize';
    throw new CachectlError('ERR_CACHECTL_CONFLICT', message, { hint });
  }
  const before = tokens.read(name);
  const step = nextStep(name, before, newSecret());
  if (before.next !== undefined && name !== 'metrics') {
    await requireAccepted(directory, before.next, host.timeoutMs);
  }
  if (step.kind === 'retire') {
    await host.confirm(`The old ${name} token will stop working. Does everything use the new one?`);
  }
  // The peers keep the token that they share, so old and new settings work together.
  if (name === 'admin' && peer === undefined) tokens.write('peer', { current: admin.current });
  tokens.write(name, step.token);
  return { updated: directory.writeTokens(), steps: stepsAfter(directory, name, step) };
}

async function requireAccepted(
  directory: ClusterDirectory,
  token: string,
  timeoutMs: number,
): Promise<void> {
  const peers = directory.inventory().machines.filter(({ meta }) => meta !== undefined);
  const network = callerNetwork({ ca: directory.caFile, ...directory.pairOf(peers[0]) });
  const runtime = { ...createRuntime({ log: { level: 'silent' } }), network };
  const answers = await Promise.all(
    peers.map(
      async ({ host }) =>
        new Promise<IdentityAnswer>((resolve) => {
          askIdentity(
            runtime,
            { address: { host, port: PORTS.meta.main }, token },
            timeoutMs,
            resolve,
          );
        }),
    ),
  );
  const behind = peers.filter((_, index) => answers[index].kind !== 'identity');
  if (behind.length === 0) return;
  const message = `the meta peers on ${few(behind.map(({ host }) => host))} do not accept the new token, or are down. Nothing was changed`;
  const hint = 'Copy their folders there, run install.sh, and restart them.';
  throw new CachectlError('ERR_CACHECTL_CONFLICT', message, { hint });
}

function stepsAfter(
  { tokens }: ClusterDirectory,
  name: TokenName,
  { kind, restarts }: RotationStep,
): string[] {
  const user = {
    admin: 'your scripts and other contexts',
    metrics: 'Prometheus',
    peer: '',
    join: '',
  }[name];
  const steps = [
    "Copy each machine's folder there again, and run: sudo ./install.sh",
    `Restart each ${restarts.map((role) => ROLE_NAMES[role]).join(' and ')}, one at a time. Between them, wait until cachectl status is healthy.`,
    ...(kind === 'accept' && user !== ''
      ? [`Give ${user} the token in ${tokens.pathOf(name, '.next')}.`]
      : []),
    ...(kind === 'retire' ? [] : ['Run this command again.']),
  ];
  const done = {
    accept: `The files now accept a new ${name} token too.`,
    switch: `The files now use the new ${name} token, and still accept the old one.`,
    retire: `The files now accept only the new ${name} token, which is in ${tokens.pathOf(name)}.`,
  };
  return [done[kind], ...steps.map((step, index) => `${index + 1}. ${step}`)];
}
