/**
 * Runs a script against a group of Raft cores, one command on each line. No message is delivered
 * and no time passes unless a command says so.
 *
 *     peers a b c [learners d] [spare e]   the peers; spares are in no configuration
 *     log a 1 1 2                          at the start only: the terms of a's entries
 *     tight NAME VALUE                     at the start only: sets a limit
 *
 *     campaign a            a starts an election        timeout a      a's timer fires
 *     elect a               leader stickiness expires, a campaigns, and all messages are delivered
 *     settle                delivers messages until there are none
 *     pass 500              advances time by 500 ms: timers fire and messages are delivered
 *     stall 500             no peer gets the CPU for 500 ms, then timers fire
 *     wait-limit a 2000     extends a's election timeout, as under overload
 *     deliver a>b [KIND]    delivers the messages in flight from a to b; `repeat` also keeps them
 *                           in flight, and `reverse` delivers the last one first
 *     exchange a>b [KIND]   `deliver a>b [KIND]`, then delivers all that b has sent to a
 *     drop a>b [KIND]       drops messages; `a>*` and `*>b` match several links
 *     cut a b | cut a>b     partitions; `heal` ends them all; `lost a>b` reports b unreachable
 *     isolate a             cuts a off from all other peers
 *     slow a                a's writes wait for `write a [COUNT]`, until `quick a`
 *     crash a, start a      keeps completed writes; in between, `damage a INDEX` loses entries
 *     restart a             `crash a`, then `start a`
 *     propose a x y         read a r1        snapshot a       transfer a b
 *     change a voters=a,b learners=c
 *
 *     expect a leader|follower|candidate|preCandidate      expect a term 3, expect a vote b
 *     expect a log 1 1 2    expect a commit 3              expect a holds x y
 *     expect a follows b|none                              expect a voters a b / joint / learners c
 *     expect a>b probe|replicate|snapshot|none             expect a>b sends KIND [COUNT]
 *     expect read r1 INDEX|pending|refused                 expect refused REASON, expect accepted
 *     catches MUTANT: REASON   with this mutant, the story fails with an error that includes REASON
 *
 * The checker also verifies Raft's invariants after every step.
 */
import { RAFT_LIMITS, type RaftLimits } from '../options.ts';
import { RAFT_RULES, type Rules } from '../rules.ts';
import type { Effects, Input } from '../effects.ts';
import { asClusterId, asIndex, asPeerId, asTerm, type Message, type PeerId } from '../types.ts';
import { MUTANTS } from './mutants.ts';
import { TestPeer } from './peer.ts';
import { addressesOf, configurationOf, entriesOf } from './solo.ts';
import { newChecker } from './violation.ts';

/** @throws with the line that failed, and why. */
export function play(script: string): void {
  playWith(script, {});
  for (const [line, name, reason] of script.matchAll(/catches (\S+): (.+)/g)) {
    const rules = MUTANTS.find((mutant) => mutant.name === name)?.rules;
    if (rules === undefined) throw new Error(`there is no mutant ${name}`);
    let outcome = 'the story passes';
    try {
      playWith(script, rules);
    } catch (error) {
      outcome = String(error);
    }
    if (!outcome.includes(reason)) throw new Error(`"${line}", but: ${outcome}`);
  }
}

function playWith(script: string, rules: Partial<Rules>): void {
  const stage = new Stage(rules);
  const lines = script.split('\n');
  lines.forEach((line, at) => {
    const words = line.replace(/#.*/, '').trim().split(/\s+/).filter(Boolean);
    if (words.length === 0 || words[0] === 'catches') return;
    try {
      stage.perform(words);
    } catch (cause) {
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new Error(`line ${at + 1}, "${line.trim()}": ${reason}`, { cause });
    }
  });
}

const STEP_US = 10_000;

class Stage {
  readonly #rules: Partial<Rules>;
  readonly #peers = new Map<string, TestPeer>();
  readonly #logs = new Map<string, readonly number[]>();
  readonly #reads = new Map<number, { readonly name: string; outcome: string }>();
  readonly #cuts = new Set<string>();
  readonly #slow = new Set<string>();
  #limits: RaftLimits = { ...RAFT_LIMITS, electionTimeoutMs: 600, trailingEntries: 0 };
  #messages: Message[] = [];
  #nowUs = 1_000_000;
  #voters = '';
  #learners = '';
  #started = false;
  #lastRefusal: string | undefined;

  constructor(rules: Partial<Rules>) {
    this.#rules = rules;
  }

  perform(words: readonly string[]): void {
    const [verb, ...rest] = words;
    if (verb === 'peers') this.#cast(rest);
    else if (verb === 'log') this.#logs.set(rest[0], rest.slice(1).map(Number));
    else if (verb === 'tight') this.#limits = { ...this.#limits, [rest[0]]: Number(rest[1]) };
    else {
      if (!this.#started) this.#begin();
      if (verb === 'expect') this.#expect(rest);
      else this.#act(verb, rest);
    }
  }

  #act(verb: string, [who = '', ...rest]: readonly string[]): void {
    switch (verb) {
      case 'campaign':
        return void this.#step(who, { kind: 'campaign' });
      case 'elect':
        this.#nowUs += this.#limits.electionTimeoutMs * 1000;
        this.#step(who, { kind: 'campaign' });
        this.#settle();
        return this.#expect([who, 'leader']);
      case 'timeout':
        this.#nowUs = Math.max(this.#nowUs, this.#peer(who).core.wakeAtUs);
        return void this.#step(who, { kind: 'tick' });
      case 'settle':
        return this.#settle();
      case 'pass':
        return this.#pass(Number(who));
      case 'stall':
        this.#nowUs += Number(who) * 1000;
        return this.#pass(STEP_US / 1000);
      case 'wait-limit':
        return void this.#step(who, { kind: 'waitLimit', waitLimitUs: Number(rest[0]) * 1000 });
      case 'deliver':
        return this.#deliver(who, rest[0], false);
      case 'exchange':
        this.#deliver(who, rest[0], false);
        return this.#deliver(who.split('>').toReversed().join('>'), undefined, false);
      case 'repeat':
        return this.#deliver(who, rest[0], true);
      case 'reverse':
        return this.#take(who, rest[0], false)
          .toReversed()
          .forEach((message) => this.#arrive(message));
      case 'drop':
        return void this.#take(who, rest[0], false);
      case 'cut':
        return this.#cut(who, rest[0]);
      case 'isolate':
        for (const other of this.#peers.keys()) if (other !== who) this.#cut(who, other);
        return;
      case 'heal':
        return this.#cuts.clear();
      case 'lost': {
        const [from, to] = who.split('>');
        return void this.#step(from, { kind: 'unreachable', peer: asPeerId(to) });
      }
      case 'slow':
        return void this.#slow.add(who);
      case 'quick':
        this.#slow.delete(who);
        return this.#write(this.#peer(who), Infinity);
      case 'write':
        return this.#write(this.#peer(who), Number(rest[0] ?? Infinity));
      case 'crash':
        return this.#peer(who).crash(0, false);
      case 'damage':
        return this.#peer(who).disk.loseFrom(asIndex(Number(rest[0])));
      case 'start':
        return this.#peer(who).start(this.#nowUs);
      case 'restart':
        this.#act('crash', [who]);
        return this.#act('start', [who]);
      case 'propose':
        return this.#propose(who, rest);
      case 'read':
        return this.#read(who, rest[0]);
      case 'snapshot':
        return this.#peer(who).saveSnapshot(this.#nowUs);
      case 'transfer':
        return this.#administer(who, { kind: 'transfer', to: asPeerId(rest[0]) });
      case 'change':
        return this.#change(who, rest);
      default:
        throw new Error(`there is no verb ${verb}`);
    }
  }

  #cast(words: readonly string[]): void {
    const group = { peers: [] as string[], learners: [] as string[], spare: [] as string[] };
    let into = group.peers;
    for (const word of words) {
      if (word === 'learners') into = group.learners;
      else if (word === 'spare') into = group.spare;
      else into.push(word);
    }
    this.#voters = group.peers.join(' ');
    this.#learners = group.learners.join(' ');
    for (const name of [...group.peers, ...group.learners, ...group.spare]) {
      this.#logs.set(name, group.spare.includes(name) ? [] : [1]);
    }
  }

  #begin(): void {
    this.#started = true;
    const configuration = configurationOf(this.#voters, this.#learners);
    const checker = newChecker(this.#limits.electionTimeoutMs);
    for (const [name, terms] of this.#logs) {
      const peer = new TestPeer({
        identity: { cluster: asClusterId('test'), id: asPeerId(name) },
        limits: this.#limits,
        rules: { ...RAFT_RULES, ...this.#rules },
        sessionRules: undefined,
        random: { uint32: () => name.charCodeAt(0) * 7919 },
        checker,
        observe: (from, effects) => this.#observe(from, effects),
      });
      peer.disk.entries = entriesOf(terms, 1, configuration);
      peer.disk.hardState = { term: asTerm(terms.at(-1) ?? 0), vote: undefined };
      this.#peers.set(name, peer);
    }
    for (const peer of this.#peers.values()) peer.start(this.#nowUs);
  }

  #peer(name: string): TestPeer {
    const peer = this.#peers.get(name);
    if (peer === undefined) throw new Error(`there is no peer ${name}`);
    return peer;
  }

  #step(name: string, input: Input): Effects {
    const peer = this.#peer(name);
    const effects = peer.step(input, this.#nowUs);
    if (!this.#slow.has(name)) this.#write(peer, Infinity);
    return effects;
  }

  #write(peer: TestPeer, count: number): void {
    if (count !== Infinity) return peer.persist(count, this.#nowUs);
    while (peer.writes.length > 0) peer.persist(peer.writes.length, this.#nowUs);
  }

  #observe(peer: TestPeer, effects: Effects): void {
    this.#messages.push(...effects.messages);
    for (const { to, snapshot, offset, lengthMax } of effects.snapshotReads) {
      const bytes = peer.disk.readSnapshot(snapshot.index, offset, lengthMax);
      this.#step(peer.id, { kind: 'snapshotRead', to, index: snapshot.index, offset, bytes });
    }
    for (const outcome of effects.reads) {
      const read = this.#reads.get(outcome.read);
      if (read) read.outcome = 'index' in outcome ? String(outcome.index) : 'refused';
    }
    for (const outcome of effects.proposals) {
      this.#lastRefusal = 'refused' in outcome ? outcome.refused : undefined;
    }
  }

  #take(link: string, kind: string | undefined, stays: boolean): readonly Message[] {
    const [from, to] = link.split('>');
    const matches = (message: Message): boolean =>
      (from === '*' || message.from === from) &&
      (to === '*' || message.to === to) &&
      (kind === undefined || message.kind === kind);
    const taken = this.#messages.filter(matches);
    if (taken.length === 0) throw new Error('no such message is in flight');
    if (!stays) this.#messages = this.#messages.filter((message) => !matches(message));
    return taken;
  }

  #deliver(link: string, kind: string | undefined, stays: boolean): void {
    for (const message of this.#take(link, kind, stays)) this.#arrive(message);
  }

  #arrive(message: Message): void {
    const peer = this.#peers.get(message.to);
    if (this.#cuts.has(`${message.from}>${message.to}`) || peer?.isUp !== true) return;
    this.#step(message.to, { kind: 'message', message });
  }

  #settle(): void {
    for (let count = 0; this.#messages.length > 0; count++) {
      if (count > 10_000) throw new Error('messages go back and forth without end');
      const message = this.#messages.shift();
      if (message !== undefined) this.#arrive(message);
    }
  }

  #pass(ms: number): void {
    const untilUs = this.#nowUs + ms * 1000;
    while (this.#nowUs < untilUs) {
      this.#nowUs += STEP_US;
      for (const [name, peer] of this.#peers) {
        if (peer.isUp && peer.core.wakeAtUs <= this.#nowUs) this.#step(name, { kind: 'tick' });
      }
      this.#settle();
    }
  }

  #cut(a: string, b: string | undefined): void {
    if (b === undefined) {
      this.#cuts.add(a);
      return;
    }
    this.#cuts.add(`${a}>${b}`);
    this.#cuts.add(`${b}>${a}`);
  }

  #propose(who: string, values: readonly string[]): void {
    const commands = values.map((value) => new TextEncoder().encode(value));
    this.#step(who, { kind: 'propose', proposal: 1, commands });
  }

  #read(who: string, name: string): void {
    const read = this.#reads.size + 1;
    this.#reads.set(read, { name, outcome: 'pending' });
    this.#step(who, { kind: 'read', read });
  }

  #change(who: string, words: readonly string[]): void {
    const named = new Map(words.map((word) => [word.split('=')[0], word.split('=')[1]]));
    const of = (role: string) => addressesOf((named.get(role) ?? '').replaceAll(',', ' '));
    const change = { voters: of('voters'), learners: of('learners') };
    this.#administer(who, { kind: 'change', change });
  }

  #administer(who: string, input: Input): void {
    const { administration } = this.#step(who, input);
    this.#lastRefusal = administration?.accepted === false ? administration.refused : undefined;
  }

  #expect([who, ...what]: readonly string[]): void {
    const same = (is: string): void => {
      const wanted = what.join(' ');
      if (is !== wanted) throw new Error(`it is "${is}"`);
    };
    if (who === 'read') {
      const read = [...this.#reads.values()].find(({ name }) => name === what[0]);
      same(`${what[0]} ${read?.outcome}`);
    } else if (who === 'refused') same(this.#lastRefusal ?? 'accepted');
    else if (who === 'accepted') same(this.#lastRefusal ?? '');
    else if (who.includes('>')) this.#expectLink(who, what);
    else same(describeIfNamed(this.#peer(who), what[0]));
  }

  #expectLink(link: string, [what, kind, count]: readonly string[]): void {
    const [from, to] = link.split('>');
    if (what === 'sends') {
      const found = this.#messages.filter(
        (message) => message.from === from && message.to === to && message.kind === kind,
      ).length;
      const isRight = count === undefined ? found > 0 : found === Number(count);
      if (!isRight) throw new Error(`there are ${found}`);
      return;
    }
    const followers = this.#peer(from).core.replication?.followers;
    const is = followers?.get(asPeerId(to))?.sending.mode ?? 'none';
    if (is !== what) throw new Error(`it is ${is}`);
  }
}

/** The peer's state, in the syntax of an `expect` line that begins with `aspect`. */
function describeIfNamed({ core, machine }: TestPeer, aspect: string): string {
  const { log } = core;
  const list = (peers: readonly PeerId[]): string => peers.join(' ');
  switch (aspect) {
    case 'term':
      return `term ${core.term}`;
    case 'vote':
      return `vote ${core.vote ?? 'none'}`;
    case 'commit':
      return `commit ${log.commit}`;
    case 'follows':
      return `follows ${core.leader ?? 'none'}`;
    case 'holds':
      return ['holds', ...machine.commands].join(' ');
    case 'log': {
      const terms = Array.from({ length: log.lastIndex - log.base.index }, (_, at) =>
        log.termAt(log.base.index + 1 + at),
      );
      return ['log', ...terms].join(' ');
    }
    case 'voters':
      return `voters ${list(log.configuration.voters)}`;
    case 'outgoing':
      return `outgoing ${list(log.configuration.votersOutgoing)}`.trim();
    case 'learners':
      return `learners ${list(log.configuration.learners)}`.trim();
    default:
      return core.role;
  }
}
