/** The clocks and the identity of an instance's process. */
import os from 'node:os';
import { fieldOf, invoke, objectOf, type Patches } from './context.ts';
import { realms } from './realms.ts';

const NS_PER_SECOND = 1_000_000_000;
const FIRST_PID = 1000;

export function patchClocks(patches: Patches): void {
  for (const realm of realms()) {
    patchDate(patches, realm);
    patchProcess(patches, realm.process);
    patchTemporal(patches, fieldOf(realm, 'Temporal'));
  }
  patches.intercept(performance, 'now', ({ sandbox }) => sandbox.uptimeUs() / 1000);
  patches.override(performance, 'timeOrigin', ({ timeOriginMs }) => timeOriginMs);
  patches.intercept(os, 'hostname', ({ sandbox }) => sandbox.name);
}

function patchDate(patches: Patches, realm: typeof globalThis): void {
  const RealDate = realm.Date;
  // On the real class too, for code that has saved it.
  patches.intercept(RealDate, 'now', ({ sandbox }) => sandbox.wallMs());
  patches.intercept(realm, 'Date', ({ sandbox, args, self, real }) => {
    if (typeof self !== 'function') return new RealDate(sandbox.wallMs()).toString();
    return args.length > 0 ? real() : Reflect.construct(RealDate, [sandbox.wallMs()], self);
  });
  patches.define(RealDate.prototype, 'constructor', { value: realm.Date, writable: true });
}

function patchProcess(patches: Patches, process: NodeJS.Process): void {
  patches.intercept(process, 'uptime', ({ sandbox }) => sandbox.uptimeUs() / 1_000_000);
  patches.intercept(process.hrtime, 'bigint', ({ sandbox }) => BigInt(sandbox.uptimeUs()) * 1000n);
  patches.intercept(process, 'hrtime', ({ sandbox, args: [since] }) => {
    const [seconds = 0, nanoseconds = 0] = Array.isArray(since) ? since.map(Number) : [];
    const ns = sandbox.uptimeUs() * 1000 - seconds * NS_PER_SECOND - nanoseconds;
    return [Math.floor(ns / NS_PER_SECOND), ns % NS_PER_SECOND];
  });
  // Like the host name, it is common in the names of lock owners and consumers.
  patches.override(process, 'pid', ({ process: { id, life } }) => FIRST_PID * life + id);
}

/** `Temporal` exists from Node.js 26. */
function patchTemporal(patches: Patches, temporal: unknown): void {
  if (temporal === undefined) return;
  const now = objectOf(fieldOf(temporal, 'Now'));
  const call = (owner: unknown, name: string, ...args: unknown[]): unknown =>
    invoke(fieldOf(owner, name), args, owner);
  patches.intercept(now, 'instant', ({ sandbox }) =>
    call(fieldOf(temporal, 'Instant'), 'fromEpochMilliseconds', sandbox.wallMs()),
  );
  const zoned = (zone: unknown): unknown =>
    call(call(now, 'instant'), 'toZonedDateTimeISO', zone ?? call(now, 'timeZoneId'));
  patches.intercept(now, 'zonedDateTimeISO', ({ args }) => zoned(args[0]));
  for (const part of ['DateTime', 'Date', 'Time']) {
    patches.intercept(now, `plain${part}ISO`, ({ args }) => call(zoned(args[0]), `toPlain${part}`));
  }
}
