/** The guards that refuse requests: how to enable each, and which requests it must refuse. */
import { isError, type Deployment } from './deployment.ts';
import { EXAMPLES, keyOf, TYPES, type Example, type Padding } from './examples.ts';
import { LONG_KEY, type Reference } from './reference.ts';
import type { Account, ClusterShape, Login } from './shapes.ts';
import { TAG } from './tag.ts';
import { FRAMES, SCRIPT_KEY } from './ways.ts';

type Words = readonly string[];

/** The guard applies to `login` until this is disposed. */
export interface Armed extends AsyncDisposable {
  readonly login: Login | undefined;
}

export interface Guard {
  readonly name: string;
  readonly refusal: RegExp;
  /** Whether it also exists without tenants and users. */
  readonly isStandalone?: boolean;
  /** Makes the values and elements of the data longer. */
  readonly padding?: Padding;
  arm(deployment: Deployment, account: Account): Promise<Armed>;
  /** The variants of an example that violate it. */
  violations(example: Example, reference: Reference): Promise<Words[]> | Words[];
}

/** The commands that only nodes and proxies may send. */
export const INTERNAL = /^(carry\.(?!again|repeated)|deliver)/;
const NO_PERMISSION = /^-(NOPERM|ERR ACL failure in script)/;
const OUTPUT_BYTES_MAX = 1024 ** 2;
const LONG_VALUE = 'v'.repeat(200);

const armed = (login: Login | undefined, undo?: AsyncDisposable): Armed => ({
  login,
  [Symbol.asyncDispose]: async () => undo?.[Symbol.asyncDispose](),
});

export function clusterOf({ cluster }: Deployment): ClusterShape {
  if (cluster === undefined) throw new Error('this shape has no tenants');
  return cluster;
}

function user(rules: string): Guard['arm'] {
  return async (deployment, account) =>
    armed((await clusterOf(deployment).createUsers(account, [rules]))[0]);
}

export function guardrail(name: string, value: string): Guard['arm'] {
  return async (deployment, { tenant, login }) => {
    const shape = clusterOf(deployment);
    const set = async (rule: { value: string; mode: 'enforce' } | null) => {
      await shape.cluster.ask('guardrail.set', { tenant, rules: { [name]: rule } });
      await shape.settle();
    };
    await set({ value, mode: 'enforce' });
    return armed(login, { [Symbol.asyncDispose]: async () => set(null) });
  };
}

const when = (isViolation: boolean, words: Words): Words[] => (isViolation ? [words] : []);
const isFrame = ({ command }: Example): boolean => FRAMES.includes(command.fullName);
const hasData = ({ keys, command }: Example): boolean => keys.length > 0 && !command.isAtOnce;

/** The variants with one word replaced that store the replacement, alone or within a value. */
async function storing(
  example: Example,
  positions: readonly number[],
  replacement: string,
  reference: Reference,
): Promise<Words[]> {
  const found: Words[] = [];
  for (const words of hasData(example)
    ? positions.map((at) => example.words.with(at, replacement))
    : []) {
    const { data } = await reference.outcome('multi', words);
    if (data.includes(replacement === LONG_KEY ? LONG_KEY : 'long:')) found.push(words);
  }
  return found;
}

/** The value of `denied-commands` has a maximum length, so the commands are denied in groups. */
function deniedCommands(): Guard[] {
  const deniable = EXAMPLES.filter((example) => example.command.needsAuth && !isFrame(example));
  const names = [...new Set(deniable.map(({ words }) => words[0]))];
  const groups = Object.values(Object.groupBy(names, (_, at) => at % 4));
  return groups.map((group = [], at) => ({
    name: `denied-commands, group ${at + 1}`,
    refusal: /^-(GUARD denied-commands|NOPERM|ERR ACL failure in script)/,
    arm: guardrail('denied-commands', group.join(',')),
    violations: ({ words }) => when(group.includes(words[0]), words),
  }));
}

export const GUARDS: readonly Guard[] = [
  {
    name: 'authentication',
    refusal: /^-(NOAUTH|ERR Protocol error: unauthenticated)/,
    isStandalone: true,
    arm: async () => armed(undefined),
    // As in Redis, a request with more than ten words closes an unauthenticated connection.
    violations: ({ command, words }) => when(command.needsAuth, words),
  },
  {
    name: 'ACL commands',
    refusal: NO_PERMISSION,
    arm: user(`-@all ${FRAMES.map((name) => `+${name}`).join(' ')} ~* &*`),
    violations(example) {
      // These mark a position in a proxy's requests, and do nothing for a client.
      const isMarker = /^carry\.(again|repeated)/.test(example.words[0]);
      return when(example.command.needsAuth && !isFrame(example) && !isMarker, example.words);
    },
  },
  {
    name: 'ACL keys',
    refusal: NO_PERMISSION,
    arm: user(`+@all ~${SCRIPT_KEY} ~${TAG}:*:[01] &*`),
    violations: ({ words, keys }) => keys.map((at) => words.with(at, keyOf('string', 2))),
  },
  {
    name: 'ACL read-only keys',
    refusal: NO_PERMISSION,
    arm: user(`+@all ~${SCRIPT_KEY} %R~* &*`),
    async violations(example, reference) {
      // Redis declares the keys of XREADGROUP as read-only, although it advances the group.
      const mayChange = hasData(example) && example.words[0] !== 'xreadgroup';
      return when(mayChange && (await reference.changes(example.words)), example.words);
    },
  },
  {
    name: 'ACL channels',
    refusal: NO_PERMISSION,
    arm: user('+@all ~* resetchannels &other'),
    violations: ({ words }) => when(/^[ps]?(publish|subscribe)$/.test(words[0]), words),
  },
  {
    name: 'admin commands',
    refusal: NO_PERMISSION,
    arm: async (_, { owner }) => armed(owner),
    violations: ({ command, words }) => when(command.isAdmin, words),
  },
  {
    name: 'internal commands',
    // A proxy answers these as it answers all cluster commands.
    refusal: /^-(NOPERM|ERR This instance has cluster support disabled|ERR .* through a proxy)/,
    isStandalone: true,
    arm: async (_, { owner }) => armed(owner),
    violations: ({ words }) => when(INTERNAL.test(words[0]), words),
  },
  ...deniedCommands(),
  {
    name: 'max-key-size',
    refusal: /^-GUARD max-key-size/,
    arm: guardrail('max-key-size', '100'),
    violations: async (example, reference) => storing(example, example.keys, LONG_KEY, reference),
  },
  {
    name: 'max-value-size',
    refusal: /^-GUARD max-value-size/,
    arm: guardrail('max-value-size', '100'),
    violations: async (example, reference) =>
      storing(example, example.values, LONG_VALUE, reference),
  },
  {
    name: 'max-scan',
    refusal: /^-GUARD max-scan/,
    arm: guardrail('max-scan', '2'),
    violations: ({ command, words }) =>
      when(command.hasKeys && command.spec.scans !== undefined, words),
  },
  {
    name: 'memory',
    refusal: /^-OOM/,
    isStandalone: true,
    arm: async (deployment, account) => armed(account.login, await deployment.fillMemory(account)),
    // A write to an existing string is allowed if it needs no memory, so these get a new key.
    violations: ({ command, words, keys }) => {
      const isOnString = command.hasOneKey && /string|bitmap/.test(command.spec.group);
      // Function libraries are not in the tenant's memory.
      const isStored = command.deniesOom && command.hasKeys;
      return when(isStored, isOnString ? words.with(keys[0], LONG_KEY) : words);
    },
  },
];

/** One guard per type, with values that are padded beyond the output limit. */
export const REPLY_GUARDS = TYPES.map((type): Guard => ({
  name: `reply size of a ${type}`,
  refusal: /^-(ERR )?the (reply has|values total)/,
  isStandalone: true,
  padding: [type, OUTPUT_BYTES_MAX + 1000],
  arm: async (deployment, { login }) =>
    armed(login, await deployment.configure('output-max', `${OUTPUT_BYTES_MAX}`)),
  async violations(example, reference) {
    const { words } = example;
    const isRandom = words[0].includes('rand');
    if (!hasData(example) || isRandom || !words.includes(keyOf(type, 0))) return [];
    const { reply } = await reference.outcome('multi', words, [type, 1000]);
    return when(!isError(reply) && reply.length > 1000, words);
  },
}));
