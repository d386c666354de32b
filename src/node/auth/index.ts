/**
 * Logins: who a connection is, and which namespace it uses.
 *
 * A login with a secret or a certificate binds a connection to one namespace, and takes one of its
 * tenant's connections. When a user, a secret or a namespace changes, open connections follow.
 *
 * Start with `auth.ts`, or `standalone-auth.ts` for a node without a cluster.
 */
export { Auth } from './auth.ts';
export { Secrets } from './secrets.ts';
export { Users } from './users.ts';
