/**
 * The scripts that clients have sent through this proxy, by `EVAL` or `SCRIPT LOAD`, for each
 * tenant. A node is sent a script before it is called there by its digest, so any node can execute
 * it, also after a failover.
 */
import { createHash } from 'node:crypto';

/** Connections remember which of these objects they have sent. */
export interface Script {
  readonly text: Uint8Array;
}

/** For all tenants. Past it, the one that uses most loses its least recently used script. */
const BYTES_MAX = 64 * 1024 * 1024;
/** Memory that a script takes besides its text. */
const SCRIPT_BYTES = 512;

interface TenantScripts {
  /** By digest, least recently used first. */
  readonly scripts: Map<string, Script>;
  bytes: number;
}

export class ScriptTexts {
  /** By the tenant's number. */
  readonly #tenants = new Map<number, TenantScripts>();
  #bytes = 0;

  /**
   * @param text valid during the call only
   * @returns whether it is new
   */
  add(tenant: number, text: Uint8Array): boolean {
    const digest = createHash('sha1').update(text).digest('hex');
    if (this.find(tenant, digest) !== undefined) return false;
    const own = this.#tenants.get(tenant) ?? { scripts: new Map(), bytes: 0 };
    this.#tenants.set(tenant, own);
    own.scripts.set(digest, { text: new Uint8Array(text) });
    this.#count(own, text.length + SCRIPT_BYTES);
    while (this.#bytes > BYTES_MAX) this.#evict();
    return true;
  }

  find(tenant: number, digest: string): Script | undefined {
    const { scripts } = this.#tenants.get(tenant) ?? {};
    const key = digest.toLowerCase();
    const script = scripts?.get(key);
    if (scripts === undefined || script === undefined) return undefined;
    scripts.delete(key);
    scripts.set(key, script);
    return script;
  }

  /**
   * Some node lacks the script: every connection is to send it again. Returns whether it is known.
   */
  renew(tenant: number, digest: string): boolean {
    const script = this.find(tenant, digest);
    if (script === undefined) return false;
    this.#tenants.get(tenant)?.scripts.set(digest.toLowerCase(), { ...script });
    return true;
  }

  /** `SCRIPT FLUSH`. */
  forget(tenant: number): void {
    this.#bytes -= this.#tenants.get(tenant)?.bytes ?? 0;
    this.#tenants.delete(tenant);
  }

  #evict(): void {
    const largest = [...this.#tenants.values()].reduce((one, other) =>
      other.bytes > one.bytes ? other : one,
    );
    const [[digest, { text }]] = largest.scripts;
    largest.scripts.delete(digest);
    this.#count(largest, -text.length - SCRIPT_BYTES);
  }

  #count(own: TenantScripts, bytes: number): void {
    own.bytes += bytes;
    this.#bytes += bytes;
  }
}
