/**
 * The commands of the Sentinel port, with the replies of Redis Sentinel.
 *
 * A tenant's login takes the place of the Sentinels' password. It is always accepted, because some
 * clients send the primary's password here too, and required only with `sentinel-auth`.
 */
import { Arguments, REDIS_VERSION, type NodeParts } from '../node/index.ts';
import {
  writeArrayHeader,
  writeBulkText,
  writeError,
  writeInteger,
  writeMapHeader,
  writeNull,
  writeNullArray,
  writeSimpleString,
  type RespVersion,
} from '../base/resp/index.ts';
import { OutputBuffer, type Connection } from '../base/runtime/index.ts';
import { countOf, noNames, subscribe, unsubscribe, writePong } from './sentinel-events.ts';
import type { Group } from './sentinel-group.ts';
import { answerSentinel, nameIn } from './sentinel-replies.ts';

const WRONG_LOGIN = 'WRONGPASS invalid username-password pair or user is disabled.';
const NO_PASSWORD =
  'ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?';
const NO_LOGIN = 'NOAUTH Authentication required.';

export interface SentinelServer {
  readonly node: NodeParts;
  readonly names: readonly string[];
  readonly downAfterMs: () => number;
  clientCount(): number;
  verify(
    from: Connection,
    user: string,
    secret: Uint8Array,
    done: (isRight: boolean) => void,
  ): void;
}

interface Link {
  readonly connection: Connection;
  group(): Group;
  /** Sends the output, and continues with the next request. */
  resume(): void;
}

/** The current request of a connection, and that connection's state. */
export class SentinelCall extends Arguments {
  readonly out = new OutputBuffer(256);
  readonly server: SentinelServer;
  readonly link: Link;
  readonly id: number;
  state: 'ready' | 'waiting' | 'ended' = 'ready';
  version: RespVersion = 2;
  name = '';
  hasLoggedIn = false;
  subscriptions = noNames();

  constructor(server: SentinelServer, link: Link) {
    super();
    this.server = server;
    this.link = link;
    this.id = server.node.clients.nextId++;
  }

  get needsLogin(): boolean {
    return this.server.node.cluster?.options.sentinel?.needsLogin === true;
  }

  ok(): void {
    writeSimpleString(this.out, 'OK');
  }

  fail(text: string): undefined {
    writeError(this.out, text);
  }

  /** Replies with an error, and closes the connection. */
  end(text: string): void {
    this.fail(text);
    this.state = 'ended';
  }
}

interface PortCommand {
  /** Of the arguments after its name. */
  readonly counts: readonly [min: number, max?: number];
  readonly run: (call: SentinelCall) => void;
}

const BEFORE_LOGIN = /^(?:auth|hello|quit|reset)$/;
const FOR_SUBSCRIBERS = /^(?:p?(?:un)?subscribe|ping|quit|reset)$/;

export function execute(call: SentinelCall): void {
  const name = call.word(0);
  const command = COMMANDS.get(name);
  if (command === undefined) {
    call.fail(`ERR unknown command '${call.quoted(0).slice(0, 128)}': this is a Sentinel port`);
    return;
  }
  const [min, max = Infinity] = command.counts;
  if (call.count <= min || call.count > max + 1) {
    call.fail(`ERR wrong number of arguments for '${name}' command`);
  } else if (call.needsLogin && !call.hasLoggedIn && !BEFORE_LOGIN.test(name)) {
    call.fail(NO_LOGIN);
  } else if (isSubscriber(call) && !FOR_SUBSCRIBERS.test(name)) {
    const allowed = 'only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed';
    call.fail(`ERR Can't execute '${name}': ${allowed} in this context`);
  } else {
    command.run(call);
  }
}

/** Whether it could not tell other replies from messages. */
const isSubscriber = (call: SentinelCall): boolean =>
  call.version === 2 && countOf(call.subscriptions) > 0;

/** @param at the argument with the secret; the user precedes it if `hasUser` */
function logIn(call: SentinelCall, at: number, hasUser: boolean, onSuccess: () => void): void {
  const { server, link, needsLogin } = call;
  const user = hasUser ? call.text(at - 1) : 'default';
  if (!needsLogin && hasUser && user === 'default') {
    onSuccess();
    return;
  }
  call.state = 'waiting';
  const proceed = (isRight: boolean): void => {
    if (call.state !== 'waiting') return;
    call.state = 'ready';
    call.hasLoggedIn ||= isRight;
    if (isRight) onSuccess();
    else call.fail(needsLogin || hasUser ? WRONG_LOGIN : NO_PASSWORD);
    link.resume();
  };
  server.verify(link.connection, user, call.copy(at), (isRight) =>
    server.node.runtime.timers.defer(() => proceed(isRight)),
  );
}

function hello(call: SentinelCall): void {
  const wanted = call.count > 1 ? call.text(1) : String(call.version);
  let { name } = call;
  let secretAt = 0;
  for (let at = 2; at < call.count; at++) {
    if (call.is(at, 'auth') && at + 2 < call.count) secretAt = at += 2;
    else if (call.is(at, 'setname') && at + 1 < call.count) name = call.text(++at);
    else {
      call.fail(`ERR Syntax error in HELLO option '${call.quoted(at)}'`);
      return;
    }
  }
  const greet = (): void => {
    const { out } = call;
    call.version = wanted === '3' ? 3 : 2;
    call.name = name;
    const fields = { server: 'redis', version: REDIS_VERSION, proto: call.version, id: call.id };
    writeMapHeader(out, 6, call.version);
    for (const item of [...Object.entries(fields).flat(), 'mode', 'sentinel', 'modules']) {
      if (typeof item === 'number') writeInteger(out, item);
      else writeBulkText(out, item);
    }
    writeArrayHeader(out, 0);
  };
  if (wanted !== '2' && wanted !== '3') call.fail('NOPROTO unsupported protocol version');
  else if (secretAt > 0) logIn(call, secretAt, true, greet);
  else if (call.needsLogin && !call.hasLoggedIn) call.fail(NO_LOGIN);
  else greet();
}

/** A Sentinel has no keys, so clients' settings for them have no effect. */
const IGNORED_SETTINGS = /^(?:setinfo|tracking|no-evict|no-touch)$/;

function client(call: SentinelCall): void {
  const { out, version } = call;
  const subcommand = call.word(1);
  if (subcommand === 'id') writeInteger(out, call.id);
  else if (subcommand === 'getname' && call.name === '') writeNull(out, version);
  else if (subcommand === 'getname') writeBulkText(out, call.name);
  else if (subcommand === 'setname' && call.count === 3) {
    call.name = call.text(2);
    call.ok();
  } else if (IGNORED_SETTINGS.test(subcommand)) call.ok();
  else call.fail(`ERR unknown subcommand '${call.quoted(1).slice(0, 128)}' at a Sentinel port`);
}

function info(call: SentinelCall): void {
  const { node, names } = call.server;
  const { primary, replicas, sentinels } = call.link.group();
  const state = `status=ok,address=${primary.name},slaves=${replicas.length},sentinels=${sentinels.length + 1}`;
  const upSeconds = Math.floor((node.runtime.clock.monotonicUs() - node.startedAtUs) / 1e6);
  const sections = {
    Server: [
      ...[`redis_version:${REDIS_VERSION}`, 'redis_mode:sentinel', 'server_name:cachectl'],
      ...[`run_id:${node.nodeId}`, `tcp_port:${call.link.connection.local.port}`],
      `uptime_in_seconds:${upSeconds}`,
    ],
    Clients: [`connected_clients:${call.server.clientCount()}`],
    Sentinel: [
      ...[`sentinel_masters:${names.length}`, 'sentinel_tilt:0'],
      ...names.map((name, index) => `master${index}:name=${name},${state}`),
    ],
  };
  const asked = Array.from({ length: call.count - 1 }, (_, index) => call.word(index + 1));
  const isAll = asked.length === 0 || asked.some((it) => /^(?:all|default|everything)$/.test(it));
  const texts = Object.entries(sections)
    .filter(([title]) => isAll || asked.includes(title.toLowerCase()))
    .map(([title, lines]) => [`# ${title}`, ...lines, ''].join('\r\n'));
  writeBulkText(call.out, texts.join('\r\n'));
}

function role({ out, server }: SentinelCall): void {
  writeArrayHeader(out, 2);
  writeBulkText(out, 'sentinel');
  writeArrayHeader(out, server.names.length);
  for (const name of server.names) writeBulkText(out, name);
}

function sentinel(call: SentinelCall): void {
  const { node, names, downAfterMs } = call.server;
  const name = nameIn(call);
  if (name === undefined || names.includes(name)) {
    const view = { ...call.link.group(), ownId: node.nodeId, names, downAfterMs: downAfterMs() };
    answerSentinel(call, view);
  } else if (call.word(1).endsWith('-addr-by-name')) {
    writeNullArray(call.out, call.version);
  } else {
    call.fail('ERR No such master with that name');
  }
}

function ping(call: SentinelCall): void {
  if (isSubscriber(call)) writePong(call);
  else if (call.count > 1) writeBulkText(call.out, call.text(1));
  else writeSimpleString(call.out, 'PONG');
}

function reset(call: SentinelCall): void {
  Object.assign(call, { version: 2, name: '', hasLoggedIn: false, subscriptions: noNames() });
  writeSimpleString(call.out, 'RESET');
}

function quit(call: SentinelCall): void {
  call.ok();
  call.state = 'ended';
}

const subscribing = (kind: 'channel' | 'pattern'): PortCommand => ({
  counts: [1],
  run: (call) => {
    if (!subscribe(call, call.subscriptions, kind)) call.fail('ERR too many subscriptions');
  },
});

const COMMANDS: ReadonlyMap<string, PortCommand> = new Map(
  Object.entries<PortCommand>({
    auth: {
      counts: [1, 2],
      run: (call) => logIn(call, call.count - 1, call.count > 2, () => call.ok()),
    },
    client: { counts: [1], run: client },
    hello: { counts: [0], run: hello },
    info: { counts: [0], run: info },
    ping: { counts: [0, 1], run: ping },
    quit: { counts: [0], run: quit },
    reset: { counts: [0, 0], run: reset },
    role: { counts: [0, 0], run: role },
    sentinel: { counts: [1], run: sentinel },
    subscribe: subscribing('channel'),
    psubscribe: subscribing('pattern'),
    unsubscribe: { counts: [0], run: (call) => unsubscribe(call, call.subscriptions, 'channel') },
    punsubscribe: { counts: [0], run: (call) => unsubscribe(call, call.subscriptions, 'pattern') },
  }),
);
