/** The tokens in a meta peer's settings. */
import { CachectlError, digestOf } from '../../model/index.ts';
import type { MetaPeerOptions } from '../../meta/index.ts';
import { environmentName } from '../input/settings.ts';
import type { MetaSettingValues } from './meta-settings.ts';

const usage = (message: string): CachectlError => new CachectlError('ERR_CACHECTL_USAGE', message);

/** Each setting with the one that it needs. */
const NEEDS = [
  ['admin-token-digests', 'peer-token'],
  ['alt-peer-token', 'peer-token'],
  ['alt-join-token', 'join-token'],
] as const;

/** @throws {CachectlError} `ERR_CACHECTL_USAGE` if they conflict */
export function tokensOf(values: MetaSettingValues) {
  const { 'admin-token': admin, 'peer-token': peer, 'alt-peer-token': altToken } = values;
  const { 'join-token': joinToken, 'alt-join-token': altJoinToken } = values;
  for (const [name, needed] of NEEDS) {
    if (values[name] === undefined || values[needed] !== undefined) continue;
    throw usage(`${environmentName(name)} requires ${environmentName(needed)}`);
  }
  if (peer !== undefined && (values['tls-mode'] !== 'require' || values['tls-ca'] === undefined)) {
    throw usage('CACHECTL_PEER_TOKEN requires --tls-ca and --tls-mode require');
  }
  const token = peer ?? admin;
  const isShared = [joinToken, altJoinToken].some(
    (it) => it && [admin, peer, altToken].includes(it),
  );
  if (joinToken !== undefined && (token === undefined || isShared)) {
    throw usage('CACHECTL_JOIN_TOKEN requires a different token in CACHECTL_ADMIN_TOKEN');
  }
  const adminDigests = [
    ...(values['admin-token-digests']?.split(',') ?? []),
    ...(admin === undefined ? [] : [digestOf(admin)]),
  ];
  const bindsTokens = peer !== undefined;
  return {
    token,
    altToken,
    joinToken,
    altJoinToken,
    adminDigests,
    bindsTokens,
  } satisfies Partial<MetaPeerOptions>;
}
