/** The replies to `SENTINEL`, in the format of Redis Sentinel. Pure. */
import type { Call } from '../node/index.ts';
import {
  writeArrayHeader,
  writeBulkText,
  writeMapHeader,
  writeSimpleString,
} from '../base/resp/index.ts';
import type { Offer } from './sentinel-choice.ts';

export type SentinelRequest = Pick<Call, 'out' | 'version' | 'count' | 'text' | 'word' | 'fail'>;

/** The proxies as one client sees them. */
export interface SentinelView {
  readonly ownId: string;
  readonly primary: Offer;
  /** The usable proxies, except the one that answers. */
  readonly sentinels: readonly Offer[];
  readonly replicas: readonly Offer[];
  /** What `SENTINEL MASTERS` lists. */
  readonly names: readonly string[];
  readonly downAfterMs: number;
}

type Fields = Readonly<Record<string, string | number>>;

interface Subcommand {
  readonly takesName: boolean;
  readonly answer: (call: SentinelRequest, view: SentinelView) => void;
}

function writeFields({ out, version }: SentinelRequest, fields: Fields): void {
  const entries = Object.entries(fields);
  writeMapHeader(out, entries.length, version);
  for (const text of entries.flat()) writeBulkText(out, String(text));
}

function writeList(call: SentinelRequest, list: readonly Fields[]): void {
  writeArrayHeader(call.out, list.length);
  for (const fields of list) writeFields(call, fields);
}

function instance({ name, host, port, id }: Offer, flags: string, view: SentinelView): Fields {
  return { name, ip: host, port, runid: id, flags, 'down-after-milliseconds': view.downAfterMs };
}

function primaryFields(name: string, view: SentinelView): Fields {
  return {
    ...instance(view.primary, 'master', view),
    name,
    'role-reported': 'master',
    'config-epoch': 0,
    'num-slaves': view.replicas.length,
    'num-other-sentinels': view.sentinels.length,
    quorum: 1,
  };
}

function replicaFields(replica: Offer, view: SentinelView): Fields {
  return {
    ...instance(replica, 'slave', view),
    'master-link-down-time': 0,
    'master-link-status': 'ok',
    'master-host': view.primary.host,
    'master-port': view.primary.port,
    'slave-priority': 100,
    'slave-repl-offset': 0,
  };
}

const named = (answer: Subcommand['answer']): Subcommand => ({ takesName: true, answer });
const plain = (answer: Subcommand['answer']): Subcommand => ({ takesName: false, answer });

const address = named(({ out }, { primary }) => {
  writeArrayHeader(out, 2);
  writeBulkText(out, primary.host);
  writeBulkText(out, String(primary.port));
});
const primary = named((call, view) => writeFields(call, primaryFields(call.text(2), view)));
const primaries = plain((call, view) =>
  writeList(
    call,
    view.names.map((name) => primaryFields(name, view)),
  ),
);
const replicas = named((call, view) =>
  writeList(
    call,
    view.replicas.map((replica) => replicaFields(replica, view)),
  ),
);
const sentinels = named((call, view) =>
  writeList(
    call,
    view.sentinels.map((other) => instance(other, 'sentinel', view)),
  ),
);

/** Valkey's names are included. */
const SUBCOMMANDS: ReadonlyMap<string, Subcommand> = new Map(
  Object.entries({
    ...{ 'get-master-addr-by-name': address, 'get-primary-addr-by-name': address },
    ...{ master: primary, primary, masters: primaries, primaries },
    ...{ replicas, slaves: replicas, sentinels },
    myid: plain(({ out }, { ownId }) => writeBulkText(out, ownId)),
    ckquorum: named(({ out }, view) =>
      writeSimpleString(
        out,
        `OK ${view.sentinels.length + 1} usable Sentinels, and no quorum is needed`,
      ),
    ),
  }),
);

/** The primary's name in a request, if its subcommand takes one. */
export function nameIn(call: SentinelRequest): string | undefined {
  const isNamed = call.count === 3 && SUBCOMMANDS.get(call.word(1))?.takesName === true;
  return isNamed ? call.text(2) : undefined;
}

export function answerSentinel(call: SentinelRequest, view: SentinelView): void {
  const subcommand = SUBCOMMANDS.get(call.word(1));
  if (subcommand === undefined) {
    const known = [...SUBCOMMANDS.keys()].join(', ').toUpperCase();
    call.fail(
      `ERR unsupported SENTINEL subcommand: the cluster manages failovers. Use one of: ${known}`,
    );
  } else if (call.count === (subcommand.takesName ? 3 : 2)) {
    subcommand.answer(call, view);
  } else {
    call.fail(`ERR wrong number of arguments for 'sentinel|${call.word(1)}' command`);
  }
}
