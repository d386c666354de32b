/**
 * Renders deploy/kubernetes as `kubectl apply -k` would, without contacting a cluster. If kubectl
 * is missing, the tests that need it are skipped with a notice, or fail under `CI=true`.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { reportMissing } from './missing.ts';

const root = join(import.meta.dirname, '../..');
const directory = join(root, 'deploy/kubernetes');

/** The fields of a resource that the tests use. */
export interface Resource {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec?: Readonly<Record<string, unknown>>;
}

export function kubectlIsMissing(): boolean {
  if (spawnSync('kubectl', ['kustomize', '--help']).status === 0) return false;
  reportMissing('kubectl', 'Debian: apt-get install kubernetes-client');
  return true;
}

/** @param path below deploy/kubernetes */
export function rendered(path: string): readonly Resource[] {
  const { status, stdout, stderr } = spawnSync('kubectl', ['kustomize', join(directory, path)], {
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`kubectl kustomize ${path}: ${stderr}`);
  return parseAllDocuments(stdout).map((document) => document.toJS() as Resource);
}

/** Packages with the published schemas of custom resources, by API group. */
const SCHEMAS: Readonly<Record<string, string | undefined>> = {
  'cert-manager.io': '@kubernetes-models/cert-manager/',
  'monitoring.coreos.com': '@kubernetes-models/prometheus-operator/',
};

const schemasOf = ({ apiVersion }: Resource) => SCHEMAS[apiVersion.split('/')[0]];

/** Whether a plain API server lacks its definition. */
export const isCustom = (resource: Resource): boolean => schemasOf(resource) !== undefined;

type Model = new (resource: Resource) => { validate(): void };

/** Why a custom resource does not match its schema; undefined if it does. */
export async function schemaFault(resource: Resource): Promise<string | undefined> {
  const { apiVersion, kind, metadata } = resource;
  const name = `${kind} ${metadata.name}`;
  const module = schemasOf(resource) ?? '';
  const models = (await import(module + apiVersion)) as Readonly<Record<string, Model | undefined>>;
  const Kind = models[kind];
  if (Kind === undefined) return `${name}: ${apiVersion} has no such kind`;
  try {
    new Kind(resource).validate();
    return undefined;
  } catch (error) {
    return `${name}: ${String(error)}`;
  }
}
