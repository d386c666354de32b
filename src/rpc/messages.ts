/**
 * The RPC wire format, in RESP.
 *
 * Client: `CALL id method json`, `AUTH token`, `PING`. Server: `>4 reply id ok|ERR_CACHECTL_X json`
 * for a call, `>3 push topic json` for a push, and `+OK`, `+PONG` or `-ERR …` otherwise. Replies to
 * calls come in any order.
 */
import { CachectlError, ERRORS, type ErrorCode } from '../model/errors.ts';
import { type Reply, replyText, writeBulkText, writePushHeader } from '../base/resp/index.ts';
import { OutputBuffer } from '../base/runtime/index.ts';
import { isObject } from '../base/runtime/json.ts';

export type RpcOutcome =
  | { readonly ok: true; readonly body: unknown }
  | { readonly ok: false; readonly error: CachectlError };

export type ServerMessage =
  | { readonly kind: 'reply'; readonly id: number; readonly outcome: RpcOutcome }
  | { readonly kind: 'push'; readonly topic: string; readonly body: unknown };

const OK = 'ok';

/** Encodes a body as JSON, with undefined as null. */
export function encodeBody(body: unknown): string {
  return JSON.stringify(body ?? null);
}

/** `text` is JSON. */
export function writeReply(out: OutputBuffer, id: number, status: string, text: string): void {
  writePushHeader(out, 4, 3);
  writeBulkText(out, 'reply');
  writeBulkText(out, String(id));
  writeBulkText(out, status);
  writeBulkText(out, text);
}

/** Encodes a push once, for sending to many sessions. */
export function encodePush(topic: string, body: unknown): Uint8Array {
  const out = new OutputBuffer();
  writePush(out, topic, body);
  return out.view().slice();
}

export function writePush(out: OutputBuffer, topic: string, body: unknown): void {
  writePushHeader(out, 3, 3);
  writeBulkText(out, 'push');
  writeBulkText(out, topic);
  writeBulkText(out, encodeBody(body));
}

/** Status and JSON of an outcome. */
export function encodeOutcome(outcome: RpcOutcome): { status: string; text: string } {
  if (outcome.ok) return { status: OK, text: encodeBody(outcome.body) };
  const { code, message, hint, details } = outcome.error;
  return { status: code, text: JSON.stringify({ message, hint, details }) };
}

/** Undefined for a malformed message, after which the connection must be closed. */
export function decodeServerMessage(reply: Reply): ServerMessage | undefined {
  if (!Array.isArray(reply)) return undefined;
  const parts = reply.map((part: Reply) => replyText(part));
  const [kind, subject, status, text] = parts;
  if (kind === 'push' && parts.length === 3 && subject !== undefined) {
    const body = parseJson(status);
    return body === undefined ? undefined : { kind, topic: subject, body };
  }
  if (kind !== 'reply' || parts.length !== 4 || status === undefined) return undefined;
  const id = parseCallId(subject ?? '');
  const body = parseJson(text);
  if (id === undefined || body === undefined) return undefined;
  if (status === OK) return { kind, id, outcome: { ok: true, body } };
  return { kind, id, outcome: { ok: false, error: decodeError(status, body) } };
}

/** A call's number, or undefined. */
export function parseCallId(text: string): number | undefined {
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

/** Undefined if `text` is not valid JSON. */
export function parseJson(text: string | undefined): unknown {
  if (text === undefined) return undefined;
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** An unknown error code from a newer release is kept in the message. */
function decodeError(status: string, body: unknown): CachectlError {
  const { message, hint, details } = isObject(body) ? body : {};
  const text = typeof message === 'string' ? message : 'the server gave no reason';
  const options = {
    ...(typeof hint === 'string' ? { hint } : {}),
    ...(isObject(details) ? { details } : {}),
  };
  return isErrorCode(status)
    ? new CachectlError(status, text, options)
    : new CachectlError('ERR_CACHECTL_SERVER', `${status}: ${text}`, options);
}

function isErrorCode(text: string): text is ErrorCode {
  return Object.hasOwn(ERRORS, text);
}
