/** Advances the rotation of a token by one step, in the files of `init`. */
import { CachectlError } from '../../model/errors.ts';
import { few } from '../../model/few.ts';
import { digestOf, tokenIdOf } from '../../model/index.ts';
import { askIdentity, nameOf, type Identity } from '../../meta/group/index.ts';
import { asPeerId } from '../../raft/index.ts';
import { createRuntime } from '../../base/runtime/node/index.ts';
import { pause } from '../output/pause.ts';
import { wholeName } from '../processes/whole-name.ts';
import { callerNetwork } from '../tls/running-tls.ts';
import type { ClusterDirectory } from './cluster-directory.ts';
import { ROLE_NAMES, type Machine } from './inventory.ts';
import { PORTS } from './machine-files.ts';
import { newSecret } from './token-files.ts';
import { nextStep, type RotationStep, type TokenName } from './tokens.ts';

/** A process that was just restarted, or a new leader, gets a moment to appear. */
const ATTEMPTS = 8;
const POLL_MS = 250;

interface RotationHost {
  readonly timeoutMs: number;
  confirm(question: string): Promise<void>;
  /** Whether the cluster's feature version excludes the releases that know no peer token. */
  isUpgraded(): Promise<boolean>;
}

/**
 * @returns the machines whose files have changed, and what the operator must do next
 * @throws {CachectlError} `ERR_CACHECTL_CONFLICT` if a process lacks the previous step, or could not start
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
  const { current, previous } = before;
  if (previous !== undefined) {
    await requirePresented(directory, name, { current, previous }, host.timeoutMs);
  }
  if (step.kind === 'retire') {
    await host.confirm(`The old ${name} token will stop working. Does everything use the new one?`);
  }
  // The peers keep the token that they share, so old and new settings work together.
  if (name === 'admin' && peer === undefined) tokens.write('peer', { current: admin.current });
  tokens.write(name, step.token);
  return { updated: directory.writeTokens(), steps: stepsAfter(directory, name, step) };
}

const peersOf = (directory: ClusterDirectory): Machine[] =>
  directory.inventory().machines.filter(({ meta }) => meta !== undefined);

/** The identity of each meta peer; undefined if it is down, or refuses the token. */
function askPeers(
  directory: ClusterDirectory,
  question: { readonly token: string; readonly tokens?: boolean },
  timeoutMs: number,
): Promise<Array<Identity | undefined>> {
  const peers = peersOf(directory);
  const network = callerNetwork({ ca: directory.caFile, ...directory.pairOf(peers[0]) });
  const runtime = { ...createRuntime({ log: { level: 'silent' } }), network };
  const ask = ({ host }: Machine) =>
    new Promise<Identity | undefined>((resolve) => {
      const address = { host, port: PORTS.meta.main };
      askIdentity(runtime, { address, ...question }, timeoutMs, (answer) =>
        resolve(answer.kind === 'identity' ? answer.identity : undefined),
      );
    });
  return Promise.all(peers.map(ask));
}

function refuse(problem: string): never {
  const hint = 'Copy their folders there, run install.sh, and restart them.';
  throw new CachectlError('ERR_CACHECTL_CONFLICT', `${problem}, or are down. Nothing was changed`, {
    hint,
  });
}

async function requireAccepted(
  directory: ClusterDirectory,
  token: string,
  timeoutMs: number,
): Promise<void> {
  const answers = await askPeers(directory, { token }, timeoutMs);
  const behind = peersOf(directory).filter((_, index) => answers[index] === undefined);
  if (behind.length === 0) return;
  refuse(`the meta peers on ${few(behind.map(({ host }) => host))} do not accept the new token`);
}

/** A process that still presents the old token would be locked out once that is retired. */
async function requirePresented(
  directory: ClusterDirectory,
  name: TokenName,
  { current, previous }: { readonly current: string; readonly previous: string },
  timeoutMs: number,
): Promise<void> {
  const [newId, oldId] = [current, previous].map((token) => tokenIdOf(digestOf(token)));
  const roles = name === 'peer' ? (['meta'] as const) : (['node', 'proxy'] as const);
  const expected = directory.inventory().machines.flatMap((machine) =>
    roles
      .filter((role) => machine[role] !== undefined)
      .map((role) => directory.settingsOf(machine, role)?.['name'] ?? machine[role])
      .filter((own) => typeof own === 'string'),
  );
  for (let attempt = 1; ; attempt++) {
    const question = { token: directory.adminToken, tokens: true };
    const identities = (await askPeers(directory, question, timeoutMs)).flatMap((it) => it ?? []);
    const users = identities.flatMap(({ peer, tokens }) =>
      name === 'peer'
        ? { name: nameOf(asPeerId(peer)), token: tokens?.own }
        : (tokens?.members ?? []),
    );
    // A member with a join token of its own is not affected.
    const isReady = (token: string | undefined): boolean =>
      name === 'peer' ? token === newId : token !== undefined && token !== oldId;
    const ready = users.filter(({ token }) => isReady(token)).map((it) => it.name);
    const behind = new Set([
      ...expected.filter((own) => !ready.some((it) => it === own || wholeName(it) === own)),
      ...users.filter(({ token }) => token === oldId).map((it) => wholeName(it.name)),
    ]);
    if (behind.size === 0) return;
    if (attempt === ATTEMPTS) refuse(`these still use the old ${name} token: ${few([...behind])}`);
    await pause(POLL_MS);
  }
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
