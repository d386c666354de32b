import { expect, test } from 'vitest';
import { ScriptedCluster } from '../../test/harness/simulated/cluster.ts';
import { isSentBack } from '../node/index.ts';
import { CLUSTER_ERRORS } from '../node/routing/routing.ts';

test('a link that reconnects greets with the current proof of membership', () => {
  const cluster = new ScriptedCluster({ metaPeers: ['m1'] });
  const client = cluster.connect('x1');
  expect(client.ask(['SET', 'key', 'value'])).toBe('+OK\r\n');
  const { endpoints } = cluster.cacheNodes.get('x1')?.cluster?.routing ?? expect.unreachable();
  const greetingTo = endpoints.greetingTo.bind(endpoints);
  // The simulated network has no certificates.
  endpoints.greetingTo = (...given) => [...greetingTo(...given), 'MEMBER', 'renewed'];
  const sessions = () =>
    [...cluster.cacheNodes.values()]
      .flatMap((node) => [...node.sessions.values()])
      .filter(({ origin }) => origin.kind === 'proxy');
  for (const session of sessions()) session.destroy();
  cluster.run(2000);
  expect(client.ask(['GET', 'key'])).toBe('$5\r\nvalue\r\n');
  expect(new Set(sessions().map(({ login }) => login.memberProof))).toEqual(new Set(['renewed']));
});

test('a request is resent if its new primary, unlike the old one, serves only TLS', () => {
  expect(isSentBack(CLUSTER_ERRORS.onlyTls)).toBe(true);
});
