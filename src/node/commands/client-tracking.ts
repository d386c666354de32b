/** The subcommands of `CLIENT` about invalidation messages; see `notifications/tracking.ts`. */
import {
  writeArrayHeader,
  writeBulk,
  writeBulkText,
  writeInteger,
  writeMapHeader,
  writeSetHeader,
} from '../../base/resp/index.ts';
import { untilNul, type Call } from '../exec/call.ts';
import { ERRORS } from '../exec/errors.ts';
import type { TrackingMode } from '../notifications/tracking-mode.ts';
import type { NodeParts } from '../node-parts.ts';

/** Each write is compared with all prefixes. */
const PREFIXES_MAX = 1024;

export function tracking(call: Call, node: NodeParts): void {
  const isOn = call.is(2, 'on');
  const wanted = parseMode(call, node);
  if (wanted === undefined) return;
  if (!isOn && !call.is(2, 'off')) {
    call.fail(ERRORS.syntax);
    return;
  }
  const { session } = call;
  if (!isOn) {
    node.tracking.disable(session);
    call.ok();
    return;
  }
  const current = node.tracking.modeOf(session);
  // A proxy can distinguish pushes from replies in either RESP version.
  const version = session.origin.takesPushes === 'always' ? 3 : session.version;
  const problem = problemOf(wanted, current) ?? protocolProblem(version, wanted);
  if (problem !== undefined) {
    call.fail(problem);
    return;
  }
  node.tracking.enable(session, { ...wanted, prefixes: prefixesOf(wanted, current) });
  call.ok();
}

function parseMode(call: Call, node: NodeParts): TrackingMode | undefined {
  const prefixes: string[] = [];
  const mode: TrackingMode = {
    broadcast: false,
    optIn: false,
    optOut: false,
    noLoop: false,
    prefixes,
    redirect: 0,
    isBroken: false,
    caching: undefined,
    isRemembered: false,
  };
  for (let i = 3; i < call.count; i++) {
    if (call.is(i, 'bcast')) mode.broadcast = true;
    else if (call.is(i, 'optin')) mode.optIn = true;
    else if (call.is(i, 'optout')) mode.optOut = true;
    else if (call.is(i, 'noloop')) mode.noLoop = true;
    else if (call.is(i, 'prefix') && i + 1 < call.count) prefixes.push(call.text(++i));
    else if (call.is(i, 'redirect') && i + 1 < call.count) {
      if (!parseRedirect(call, node, ++i, mode)) return undefined;
    } else {
      call.fail(ERRORS.syntax);
      return undefined;
    }
  }
  return mode;
}

/** The target must be a client of the same tenant. Returns false after an error reply. */
function parseRedirect(call: Call, node: NodeParts, index: number, mode: TrackingMode): boolean {
  if (mode.redirect !== 0) {
    call.fail('ERR A client can only redirect to a single other client');
    return false;
  }
  mode.redirect = call.integer(index);
  if (Number.isNaN(mode.redirect)) return false;
  const listener = node.sessions.get(mode.redirect);
  const isKnown =
    node.tracking.canListen(listener, call.session) ||
    node.proxyHook?.redirects.isFound(call.session, mode.redirect) === true;
  if (!isKnown) call.fail('ERR The client ID you want redirect to does not exist');
  return isKnown;
}

/** Returns an error if the mode is invalid or conflicts with the current one. */
function problemOf(wanted: TrackingMode, current: TrackingMode | undefined): string | undefined {
  if (wanted.prefixes.length > 0 && !wanted.broadcast) {
    return 'ERR PREFIX option requires BCAST mode to be enabled';
  }
  if (current !== undefined && current.broadcast !== wanted.broadcast) {
    return (
      "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and " +
      'then re-enabling it with a different mode.'
    );
  }
  if (wanted.broadcast && (wanted.optIn || wanted.optOut)) {
    return 'ERR OPTIN and OPTOUT are not compatible with BCAST';
  }
  if (wanted.optIn && wanted.optOut) {
    return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  }
  if ((wanted.optIn && current?.optOut) || (wanted.optOut && current?.optIn)) {
    return (
      "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and " +
      'then re-enabling it with a different mode.'
    );
  }
  const existing = current?.prefixes ?? [];
  if (wanted.prefixes.length + existing.length > PREFIXES_MAX) {
    return `ERR a client may track at most ${PREFIXES_MAX} prefixes`;
  }
  return overlap(wanted.prefixes, existing);
}

/** A client that cannot receive invalidations would serve stale values. */
function protocolProblem(version: number, { redirect }: TrackingMode): string | undefined {
  return version === 3 || redirect !== 0
    ? undefined
    : 'ERR CLIENT TRACKING needs RESP3 for its invalidation messages, or REDIRECT to a ' +
        'subscriber: send HELLO 3 first';
}

/** Names the first given prefix that overlaps another. */
function overlap(given: readonly string[], existing: readonly string[]): string | undefined {
  const all = [...given, ...existing];
  let [index, stem] = [given.length, -1];
  // In this order, a prefix is directly followed by those that begin with it.
  for (const at of [...all.keys()].toSorted((one, other) => byCodeUnit(all[one], all[other]))) {
    if (stem !== -1 && overlaps(all[stem], all[at])) index = Math.min(index, stem, at);
    else stem = at;
  }
  if (index === given.length) return undefined;
  const prefix = given[index];
  const known = existing.find((other) => overlaps(prefix, other));
  const other = known ?? given.slice(index + 1).find((later) => overlaps(prefix, later)) ?? '';
  const which = known === undefined ? 'another provided' : 'an existing';
  return (
    `ERR Prefix '${untilNul(prefix)}' overlaps with ${which} prefix '${untilNul(other)}'. ` +
    'Prefixes for a single client must not overlap.'
  );
}

/** Comparing slices is many times faster than `startsWith`. */
function overlaps(one: string, other: string): boolean {
  return one.slice(0, other.length) === other.slice(0, one.length);
}

/** Prefixes accumulate. No prefix means the empty prefix, which matches every key. */
function prefixesOf(wanted: TrackingMode, current: TrackingMode | undefined): readonly string[] {
  if (!wanted.broadcast) return [];
  const added = wanted.prefixes.length === 0 ? [''] : wanted.prefixes;
  const all = [...(current?.prefixes ?? []), ...added].toSorted(byCodeUnit);
  return all.filter((prefix, at) => prefix !== all[at + 1]);
}

function byCodeUnit(one: string, other: string): number {
  return one < other ? -1 : 1;
}

export function caching(call: Call, node: NodeParts): void {
  const mode = node.tracking.modeOf(call.session);
  if (mode === undefined) {
    call.fail(
      'ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or ' +
        'OPTOUT mode enabled',
    );
  } else if (call.is(2, 'yes') && !mode.optIn) {
    call.fail('ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.');
  } else if (call.is(2, 'no') && !mode.optOut) {
    call.fail('ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.');
  } else if (call.is(2, 'yes') || call.is(2, 'no')) {
    mode.caching = call.is(2, 'yes');
    call.ok();
  } else {
    call.fail(ERRORS.syntax);
  }
}

export function getRedirect(call: Call, node: NodeParts): void {
  writeInteger(call.out, node.tracking.modeOf(call.session)?.redirect ?? -1);
}

export function trackingInfo(call: Call, node: NodeParts): void {
  const mode = node.tracking.modeOf(call.session);
  const flags = mode === undefined ? ['off'] : ['on'];
  if (mode?.broadcast) flags.push('bcast');
  if (mode?.optIn) flags.push('optin');
  if (mode?.caching === true) flags.push('caching-yes');
  if (mode?.optOut) flags.push('optout');
  if (mode?.caching === false) flags.push('caching-no');
  if (mode?.noLoop) flags.push('noloop');
  if (mode?.isBroken) flags.push('broken_redirect');
  const { out, version } = call;
  writeMapHeader(out, 3, version);
  writeBulkText(out, 'flags');
  writeSetHeader(out, flags.length, version);
  for (const flag of flags) writeBulkText(out, flag);
  writeBulkText(out, 'redirect');
  writeInteger(out, mode?.redirect ?? -1);
  writeBulkText(out, 'prefixes');
  writeArrayHeader(out, mode?.prefixes.length ?? 0);
  for (const prefix of mode?.prefixes ?? []) writeBulk(out, Buffer.from(prefix, 'latin1'));
}
