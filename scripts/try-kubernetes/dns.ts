/**
 * A model of cluster DNS: a name exists for as long as its pod does, and answers are cached for a
 * while, including negative ones.
 */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';

const PORT = 53;
const HEADER_BYTES = 12;
const TYPE_A = 1;
const KEPT_MS = 5000;
/** The header flags of a normal answer, and of NXDOMAIN. */
const FLAGS = { found: 0x8580, missing: 0x8583 };

export class ClusterDns {
  readonly #addressesOf: (name: string) => readonly string[];
  readonly #kept = new Map<
    string,
    { readonly addresses: readonly string[]; readonly atMs: number }
  >();

  /** @param addressesOf returns no addresses for an unknown name */
  constructor(addressesOf: (name: string) => readonly string[]) {
    this.#addressesOf = addressesOf;
  }

  async listen(host: string): Promise<void> {
    const socket = createSocket('udp4');
    socket.on('message', (query, from) => {
      socket.send(this.#answer(query), from.port, from.address);
    });
    socket.bind(PORT, host);
    await once(socket, 'listening');
  }

  #find(name: string): readonly string[] {
    const nowMs = performance.now();
    const kept = this.#kept.get(name);
    if (kept !== undefined && nowMs < kept.atMs + KEPT_MS) return kept.addresses;
    const addresses = this.#addressesOf(name);
    this.#kept.set(name, { addresses, atMs: nowMs });
    return addresses;
  }

  #answer(query: Buffer): Buffer {
    const labels: string[] = [];
    let at = HEADER_BYTES;
    for (let length = query[at]; length > 0; length = query[at]) {
      labels.push(query.toString('latin1', at + 1, at + 1 + length));
      at += 1 + length;
    }
    const question = query.subarray(HEADER_BYTES, at + 5);
    const isOfAddress = query.readUInt16BE(at + 1) === TYPE_A;
    const addresses = this.#find(labels.join('.').toLowerCase());
    const answers = isOfAddress ? addresses : [];
    const header = Buffer.alloc(HEADER_BYTES);
    query.copy(header, 0, 0, 2);
    header.writeUInt16BE(addresses.length > 0 ? FLAGS.found : FLAGS.missing, 2);
    header.writeUInt16BE(1, 4);
    header.writeUInt16BE(answers.length, 6);
    const records = answers.map((address) => {
      // The name points to the question. The TTL is 0, because the answer is cached here.
      const start = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 0, 0, 4];
      return Buffer.from([...start, ...address.split('.').map(Number)]);
    });
    return Buffer.concat([header, question, ...records]);
  }
}
