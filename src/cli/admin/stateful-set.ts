/**
 * Reads a pod's StatefulSet from the Kubernetes API. Neither SIGTERM nor a `preStop` hook says
 * whether the pod will be recreated; that follows from the desired number of replicas.
 */
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { z } from 'zod';
import { CachectlError } from '../../model/errors.ts';
import { parseJson } from '../../base/runtime/json.ts';

const TIMEOUT_MS = 5000;
const BODY_BYTES_MAX = 16 * 1024 * 1024;
const OK = 200;
const NOT_FOUND = 404;

const answerSchema = z.object({
  metadata: z.object({ deletionTimestamp: z.string().optional() }).default({}),
  spec: z.object({
    replicas: z.int().min(0).default(1),
    ordinals: z.object({ start: z.int().min(0).default(0) }).default({ start: 0 }),
  }),
});

/** The two parts of a pod's name. */
export interface Pod {
  readonly set: string;
  readonly ordinal: number;
}

/** Undefined if the name is not that of a StatefulSet pod. */
export function podOf(name: string): Pod | undefined {
  const [, set, ordinal] = /^(.+)-(\d{1,9})$/.exec(name) ?? [];
  return set === undefined ? undefined : { set, ordinal: Number(ordinal) };
}

/**
 * The first ordinal whose pod will not be recreated; 0 if the set is being deleted.
 *
 * @param directory the pod's service account: `token`, `ca.crt` and `namespace`
 * @throws {CachectlError} if the StatefulSet cannot be read
 */
export async function firstToGo(set: string, directory: string): Promise<number> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = '443' } = process.env;
  if (host === undefined) {
    throw new CachectlError('ERR_CACHECTL_USAGE', 'not running in a Kubernetes pod', {
      hint: 'Outside Kubernetes, use: cachectl node drain NAME --leave --wait',
    });
  }
  const [namespace, token, ca] = ['namespace', 'token', 'ca.crt'].map((name) =>
    readAccount(join(directory, name)),
  );
  const path = `/apis/apps/v1/namespaces/${namespace}/statefulsets/${encodeURIComponent(set)}`;
  const { status, text } = await ask({ host, port, path, token, ca });
  if (status === NOT_FOUND) return 0;
  if (status !== OK) {
    throw new CachectlError('ERR_CACHECTL_FAILED', `Kubernetes returned ${status} for ${path}`, {
      hint: `The pod's service account needs permission to get the StatefulSet ${set}.`,
    });
  }
  const found = answerSchema.safeParse(parseJson(text));
  if (!found.success) {
    throw new CachectlError('ERR_CACHECTL_FAILED', `the response for ${path} is not a StatefulSet`);
  }
  const { metadata, spec } = found.data;
  return metadata.deletionTimestamp === undefined ? spec.ordinals.start + spec.replicas : 0;
}

function readAccount(path: string): string {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch (cause) {
    throw new CachectlError(
      'ERR_CACHECTL_USAGE',
      `the pod has no service account: ${path} is missing`,
      {
        cause,
        hint: 'Set serviceAccountName, and leave automountServiceAccountToken enabled.',
      },
    );
  }
}

interface ApiRequest {
  readonly host: string;
  readonly port: string;
  readonly path: string;
  readonly token: string;
  readonly ca: string;
}

async function ask({
  token,
  ...place
}: ApiRequest): Promise<{ readonly status: number; readonly text: string }> {
  const headers = { authorization: `Bearer ${token}`, accept: 'application/json' };
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  return new Promise((resolve, reject) => {
    const fail = (cause: Error): void => {
      const reason = signal.aborted ? `no response within ${TIMEOUT_MS} ms` : cause.message;
      reject(new CachectlError('ERR_CACHECTL_CONNECT', `Kubernetes: ${reason}`, { cause }));
    };
    request({ ...place, headers, signal }, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (piece: string) => {
        text += piece;
        if (text.length > BODY_BYTES_MAX) response.destroy(new Error('the response is too large'));
      });
      response.on('end', () => resolve({ status: response.statusCode ?? 0, text }));
      response.on('error', fail);
    })
      .on('error', fail)
      .end();
  });
}
