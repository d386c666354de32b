import { expect, test } from 'vitest';
import { nodeIdOfName, PUSHES } from '../../model/index.ts';
import { EndpointBook } from './endpoints.ts';

const self = nodeIdOfName('x1');
const other = PUSHES.map.shape.nodes.element.parse({
  ...{ id: nodeIdOfName('n1'), name: 'n1', bootId: '0'.repeat(16), zone: 'z' },
  ...{ host: 'n1', port: 7400, replicationPort: 17_400, state: 'up' },
  ...{ machine: 'n1', weight: 1, memoryBytes: 1, version: '' },
});
const at = (port: number) => ({ host: 'n1', port });

test('a member with a certificate uses plaintext only once it knows that a node has no TLS port', () => {
  const book = new EndpointBook(self, () => undefined);
  book.takeOwn({ id: self, port: 7600 });
  expect(book.wayTo(other)).toEqual([at(7400), 'members']);
  book.takePorts([{ id: other.id, port: 7401 }]);
  expect(book.wayTo(other)).toEqual([at(7401), 'members']);
  book.takePorts([]);
  expect(book.wayTo(other)).toEqual([at(7400), 'plain']);
});

test.each([
  [true, 'members'],
  [undefined, 'plain'],
] as const)(
  'beside a node with isOnly %s, one that is not listed yet gets %s',
  (isOnly, security) => {
    const book = new EndpointBook(self, () => undefined);
    const joined = { ...other, id: nodeIdOfName('n2') };
    book.takeNodes([other, joined]);
    book.takePorts([{ id: other.id, port: 7401, ...(isOnly && { isOnly }) }]);
    expect(book.wayTo(joined)).toEqual([at(7400), security]);
  },
);

test('a proxy without a TLS port is reached in plaintext, although the nodes serve only TLS', () => {
  const book = new EndpointBook(self, () => undefined);
  const proxy = { ...other, id: nodeIdOfName('x2'), memoryBytes: 0 };
  book.takeNodes([other, proxy]);
  book.takePorts([{ id: other.id, port: 7400, isOnly: true }, { id: proxy.id }]);
  expect(book.wayTo(proxy)).toEqual([at(7400), 'plain']);
});

test('a greeting omits a proof for which the node would close the connection', () => {
  const greetingWith = (bytes: number) =>
    new EndpointBook(self, () => 'p'.repeat(bytes)).greetingTo(other, 0, 2);
  expect(greetingWith(16_384)).toContain('MEMBER');
  expect(greetingWith(16_385)).toEqual(['carry', other.bootId, '0', '2']);
});

test('a member without a certificate uses plaintext at once', () => {
  expect(new EndpointBook(self, undefined).wayTo(other)).toEqual([at(7400), 'plain']);
});
