/** How far a connection has been let in. `auth/auth.ts` decides this. */
export class LoginState {
  /** Whether it authenticated with a secret, as opposed to not needing one. */
  hasGivenSecret = false;
  /** Whether it has a place within its tenant's connection quota, or needs none. */
  hasPlace = true;
  /** Whether it has passed its namespace's rule on new connections, if there is one. */
  hasArrived = false;
  /** What another node or a proxy has shown: see `Membership.proofFor`. */
  memberProof: string | undefined;
  /** The error for all its commands, if authenticating would not help. */
  deniedError: string | undefined;
  /** The error for commands other than connection setup, while the node is starting. */
  notReadyError: string | undefined;
}
