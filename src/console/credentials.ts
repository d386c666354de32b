/** The operator's credentials, kept in session storage: for this tab only, until it closes. */
export interface Credentials {
  readonly token: string;
  /** For the audit log; may be empty. */
  readonly actor: string;
}

const TOKEN = 'cachectl-admin-token';
const ACTOR = 'cachectl-actor';

export function savedCredentials(): Credentials | undefined {
  const token = sessionStorage.getItem(TOKEN);
  return token === null ? undefined : { token, actor: sessionStorage.getItem(ACTOR) ?? '' };
}

export function keepCredentials({ token, actor }: Credentials): void {
  sessionStorage.setItem(TOKEN, token);
  sessionStorage.setItem(ACTOR, actor);
}

export const forgetCredentials = (): void => sessionStorage.removeItem(TOKEN);
