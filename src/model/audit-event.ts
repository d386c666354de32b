/**
 * The audit log and the id counters. An event is written in the same commit as the change that it
 * describes, so neither exists without the other and both have the same revision.
 */
import { z } from 'zod';

const number = z.int().min(1);

/** The next number of each kind. Numbers are never reused, and 0 is the default tenant's. */
export const countersSchema = z.strictObject({
  tenant: number,
  namespace: number,
  move: number,
  event: number,
});

export const auditEventSchema = z.strictObject({
  number,
  atMs: z.int().min(0),
  /** The user name that the client reported, or `controller`. */
  who: z.string().max(255),
  /** An operation of the admin API, such as `tenant.create`, or of the controller. */
  operation: z.string().max(63),
  /** The operation's target, such as `tenant shop`. */
  subject: z.string().max(255),
  /** Human-readable details. */
  words: z.string().max(1000),
});

export type Counters = Readonly<z.infer<typeof countersSchema>>;
export type AuditEvent = Readonly<z.infer<typeof auditEventSchema>>;

/** The counters of a new cluster. */
export const FIRST_COUNTERS: Counters = Object.freeze({
  tenant: 1,
  namespace: 1,
  move: 1,
  event: 1,
});

/** The log keeps at least this many routine events, and as many others. */
export const AUDIT_EVENTS_MAX = 10_000;

/** Categories that record changes, even when the controller makes them. */
const CHANGES = /^(tenant|namespace|user|token|certificate|meta|upgrade|cluster|config|rollout)\./;

/** Whether the cluster caused it by itself, as it does failovers, moves and hot-key events. */
export const isRoutineEvent = ({ who, operation }: AuditEvent): boolean =>
  who === 'controller' && !CHANGES.test(operation);

/** The text of a `node.remove` event for a proxy that fell silent without leaving. */
export const LOST_PROXY = 'a proxy that stopped sending heartbeats';
