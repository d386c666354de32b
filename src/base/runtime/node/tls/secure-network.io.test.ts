import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect as connectPlainly } from 'node:net';
import { join } from 'node:path';
import { connect as connectSecurely, type ConnectionOptions } from 'node:tls';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import {
  OutputBuffer,
  type Address,
  type Connection,
  type Listener,
  type Network,
  type Security,
  type SystemError,
} from '../../ports.ts';
import { network as plain } from '../network.ts';
import { makeCa, makeCertificate, makeRevocations } from './certificate-maker.ts';
import type { SecureNetworkOptions } from './secure-network.ts';
import { secureNetwork as networkOf, STACKS, testFiles, type TestFiles } from './test-support.ts';

const ANY: Address = { host: '127.0.0.1', port: 0 };

let files: TestFiles;

beforeAll(async () => {
  files = await testFiles();
});

/** Starts an echo server. */
async function echo(
  network: Network,
  security: Security,
  note?: (connection: Connection) => void,
): Promise<number> {
  const listener = await new Promise<Listener>((resolve, reject) => {
    const onConnection = (connection: Connection): void => {
      note?.(connection);
      connection.start({
        onData(bytes, start, end) {
          const output = new OutputBuffer();
          // Reply as a server without TLS would.
          if (bytes[start] === 0x16) output.append(Buffer.from('-ERR unknown command\r\n'));
          else output.append(bytes, start, end);
          connection.send(output);
        },
        onDrain() {},
        onEnd: () => connection.close(),
        onClose() {},
      });
    };
    network.listen(ANY, { onListening: resolve, onConnection, onError: reject }, security);
  });
  onTestFinished(
    () =>
      new Promise<void>((resolve) => {
        listener.close(resolve);
      }),
  );
  return listener.address.port;
}

/** Returns the server's reply to `hello`, or the connection error. */
async function say(network: Network, port: number): Promise<string> {
  const connection = await new Promise<Connection | SystemError>((resolve) => {
    const address = { host: '127.0.0.1', port };
    network.connect(address, { onConnect: resolve, onError: resolve }, 'members');
  });
  if (connection instanceof Error) return connection.message;
  onTestFinished(() => connection.destroy());
  const heard = Promise.withResolvers<string>();
  connection.start({
    onData: (bytes, start, end) => heard.resolve(Buffer.from(bytes.slice(start, end)).toString()),
    onDrain() {},
    onEnd: () => heard.resolve('ended'),
    onClose: () => heard.resolve('closed'),
  });
  const output = new OutputBuffer();
  output.append(Buffer.from('hello'));
  connection.send(output);
  return heard.promise;
}

/** Like `say`, but with arbitrary TLS client options. */
async function saySecurely(port: number, options: ConnectionOptions): Promise<string> {
  const socket = connectSecurely({
    host: '127.0.0.1',
    port,
    ca: readFileSync(files.ca),
    ...options,
  });
  onTestFinished(() => void socket.destroy());
  socket.write('hello');
  const pieces: string[] = [];
  for await (const piece of socket) {
    pieces.push(String(piece));
    if (pieces.join('') === 'hello') break;
  }
  return pieces.join('');
}

describe.each(STACKS)('with the %s stack', (stack) => {
  const secureNetwork = (options: Partial<SecureNetworkOptions> = {}, given?: TestFiles) =>
    networkOf(options, given, stack);

  describe('a connecting peer', () => {
    it('is accepted as a member only with a member certificate', async () => {
      const refusals: string[] = [];
      const onRefused = (_from: string, reason: string): void => void refusals.push(reason);
      const { network } = await secureNetwork({ onRefused }, files);
      const port = await echo(network, 'members');
      expect(await say(network, port)).toBe('hello');
      expect(await saySecurely(port, {})).toMatch(/^-ERR only cluster members may connect/);

      const wanted = { name: 'billing', hosts: [], days: 1 };
      const { certificate: cert, key } = await makeCertificate(files.authority, wanted);
      expect(await saySecurely(port, { cert, key })).toBe(
        "-ERR the certificate 'CN=billing' is not a cluster member certificate: it lacks the name node.cachectl.internal\r\n",
      );
      expect(refusals).toHaveLength(2);
      const clients = await echo(network, 'clients');
      expect(await saySecurely(clients, { cert, key })).toBe('hello');
      expect(await saySecurely(clients, {})).toBe('hello');
    });

    it.each([
      { name: 'node.cachectl.internal', hosts: [] },
      { name: 'billing', hosts: ['*.cachectl.internal'] },
    ])('does not accept a server as a member by the names $name, $hosts', async (wanted) => {
      const own = await testFiles();
      const { network: member } = await secureNetwork({}, own);
      await own.renew(wanted);
      const port = await echo((await secureNetwork({}, own)).network, 'everybody');
      expect(await say(member, port).catch(String)).toContain(
        'is not a cluster member certificate',
      );
    });

    it.each(['clients', 'members'] as const)(
      'gets the reason when the %s port rejects its certificate',
      async (security) => {
        const { network } = await secureNetwork({}, files);
        const port = await echo(network, security);
        const wanted = { name: 'n9', hosts: ['node.cachectl.internal'], days: 1 };
        const foreign = await makeCertificate(await makeCa('foreign'), wanted);
        expect(await saySecurely(port, { cert: foreign.certificate, key: foreign.key })).toBe(
          `-ERR the certificate 'CN=n9' was issued by 'CN=foreign', which is not in ${files.ca}\r\n`,
        );
        const expired = await makeCertificate(files.authority, { ...wanted, days: 0 });
        expect(await saySecurely(port, { cert: expired.certificate, key: expired.key })).toMatch(
          /^-ERR the certificate 'CN=n9' expired at .*, and by this machine's clock it is /,
        );
      },
    );

    it('rejects a server whose certificate is from another CA', async () => {
      const { network: other } = await secureNetwork();
      const { network } = await secureNetwork({}, files);
      expect(await say(network, await echo(other, 'everybody'))).toBe(
        `the certificate 'CN=n1' was issued by 'CN=test', which is not in ${files.ca}`,
      );
    });
  });

  describe('plaintext', () => {
    it('gets an error on a TLS port', async () => {
      const { network } = await secureNetwork({}, files);
      const port = await echo(network, 'clients');
      const socket = connectPlainly(port, '127.0.0.1');
      socket.write('PING\r\n');
      const pieces: string[] = [];
      for await (const piece of socket) pieces.push(String(piece));
      expect(pieces.join('')).toBe('-ERR this port speaks TLS\r\n');
    });

    it('works between members in both directions until it is disallowed', async () => {
      const { network: going } = await secureNetwork({ allowsPlain: true }, files);
      const { network: there } = await secureNetwork({ allowsPlain: false }, files);
      const [plainPort, goingPort, therePort] = [
        await echo(plain, 'members'),
        await echo(going, 'members'),
        await echo(there, 'members'),
      ];
      expect(await say(going, plainPort)).toBe('hello');
      expect(await say(plain, goingPort)).toBe('hello');
      expect(await say(there, goingPort)).toBe('hello');
      expect(await say(going, therePort)).toBe('hello');
      expect(await say(plain, therePort)).toBe('-ERR this port speaks TLS\r\n');
      expect(await say(there, plainPort)).toBe('the server does not speak TLS at this port');
      expect(going.tls.plainMembers).toBe(2);
    });

    it('ends on a port for members with a removal, also for open connections', async () => {
      const { network } = await secureNetwork({ allowsPlain: true }, files);
      const port = await echo(network, 'members');
      const open = connectPlainly({ ...ANY, port }).on('error', () => {});
      onTestFinished(() => void open.destroy());
      open.write('hello');
      await once(open, 'data');
      network.revoke([{ name: 'n9', notBeforeMs: 0 }]);
      await expect.poll(() => open.closed).toBe(true);
      expect(await say(plain, port)).toBe('-ERR this port speaks TLS\r\n');
    });

    it('is not tried after a removal because a member has reset a handshake', async () => {
      const { network } = await secureNetwork({ allowsPlain: true }, files);
      const port = await echo(plain, 'plain', (connection) => connection.destroy());
      await say(network, port);
      expect(network.tls.plainMembers).toBe(1);
      network.revoke([{ name: 'n9', notBeforeMs: 0 }]);
      await say(network, port);
      expect(network.tls.plainMembers).toBe(1);
    });
  });

  describe('new certificates', () => {
    it('are presented to new connections, and stay in use if a reload fails', async () => {
      const own = await testFiles();
      const { network, credentials } = await secureNetwork({}, own);
      const port = await echo(network, 'clients');
      const serialShown = async (): Promise<string | undefined> => {
        const socket = connectSecurely({ host: '127.0.0.1', port, ca: readFileSync(own.ca) });
        onTestFinished(() => void socket.destroy());
        await new Promise((resolve) => {
          socket.once('secureConnect', resolve);
        });
        return socket.getPeerX509Certificate()?.serialNumber;
      };
      const before = credentials.own?.serialNumber;
      expect(await serialShown()).toBe(before);
      expect(credentials.poll()).toBe(false);
      await own.renew();
      expect(credentials.poll()).toBe(true);
      expect(await serialShown()).toBe(credentials.own?.serialNumber);
      expect(credentials.own?.serialNumber).not.toBe(before);

      writeFileSync(own.key, 'damaged');
      expect(() => credentials.poll()).toThrow(/own\.key has no certificate and no key/);
      expect(await serialShown()).toBe(credentials.own?.serialNumber);
    });

    it('close connections that rely on a removed CA, and prevent reconnection', async () => {
      const own = await testFiles();
      const { network, credentials } = await secureNetwork({}, own);
      const port = await echo(network, 'members');
      const caller = await secureNetwork({}, own);
      const closed = Promise.withResolvers<void>();
      const connection = await new Promise<Connection>((resolve, reject) => {
        const handler = { onConnect: resolve, onError: reject };
        caller.network.connect({ host: '127.0.0.1', port }, handler, 'members');
      });
      const onClose = (): void => closed.resolve();
      connection.start({ onData() {}, onDrain() {}, onEnd: onClose, onClose });
      const next = await makeCa('next');
      writeFileSync(own.ca, next.certificate);
      await own.renew({}, next);
      credentials.poll();
      await closed.promise;
      expect(await say(caller.network, port)).toMatch(/was issued by 'CN=next'/);
    });

    it('close only the connection whose certificate is revoked', async () => {
      const own = await testFiles();
      const { ca, directory, authority: issuer } = own;
      const crl = join(directory, 'ca.crl');
      writeFileSync(crl, await makeRevocations(issuer, '1234', []));
      const { network, credentials } = await secureNetwork({}, { ...own, crl });
      const port = await echo(network, 'clients');
      const callers = await Promise.all(
        ['shop', 'cart'].map(async (name) => {
          const pair = await makeCertificate(issuer, {
            name,
            hosts: [],
            days: 1,
          });
          const identity = { cert: pair.certificate, key: pair.key, ca: readFileSync(ca) };
          const socket = connectSecurely({ host: '127.0.0.1', port, ...identity });
          onTestFinished(() => void socket.destroy());
          socket.on('error', () => {}).write('hello');
          await once(socket, 'data');
          return { socket, serial: new X509Certificate(pair.certificate).serialNumber };
        }),
      );
      const [shop, cart] = callers;
      const closed = once(shop.socket, 'close');
      writeFileSync(crl, await makeRevocations(issuer, shop.serial, [readFileSync(crl, 'utf8')]));
      expect(credentials.poll()).toBe(true);
      await closed;
      cart.socket.write('again');
      expect(String(await once(cart.socket, 'data'))).toBe('again');
    });
  });

  it('rejected clients leak no sockets, however they disconnect', async () => {
    const { network } = await secureNetwork({}, files);
    const [members, clients] = [await echo(network, 'members'), await echo(network, 'clients')];
    const open = (): number =>
      process.getActiveResourcesInfo().filter((name) => /^T(CPSocket|LS)Wrap$/.test(name)).length;
    const before = open();
    for (let caller = 0; caller < 12; caller++) {
      const host = '127.0.0.1';
      const secure = connectSecurely({ host, port: members, ca: readFileSync(files.ca) });
      const plainly = connectPlainly(clients, host);
      for (const socket of [secure, plainly]) socket.on('error', () => {}).write('hello');
      await once(secure, 'data');
      // Unread data precedes the FIN.
      secure.end('more');
      if (caller % 2 === 0) plainly.resetAndDestroy();
      else plainly.resume().end('more');
    }
    await expect.poll(open).toBeLessThanOrEqual(before);
  });
});
