/**
 * What a process's work costs on a full core. A process is charged only while it is held to a share of
 * one, so that an idle machine takes no virtual time.
 */

/** A message or a timer, with the system calls that it causes. */
export const CALLBACK_US = 100;
/** One side of a TLS handshake between members. It is spent even if the other side has given up. */
export const HANDSHAKE_US = 4000;
