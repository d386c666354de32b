/** Reads the entries of certificate revocation lists (RFC 5280, section 5.1), which Node.js does not expose. */
import type { X509Certificate } from 'node:crypto';

const TAGS = { sequence: 0x30, version: 0xa0 } as const;

interface Element {
  readonly tag: number;
  readonly content: Buffer;
}

/** The DER elements that follow each other in these bytes. */
function elementsOf(bytes: Buffer): Element[] {
  const elements: Element[] = [];
  for (let at = 0; at + 1 < bytes.length;) {
    const lengthBytes = bytes[at + 1] < 0x80 ? 0 : bytes[at + 1] & 0x7f;
    const length = lengthBytes === 0 ? bytes[at + 1] : bytes.readUIntBE(at + 2, lengthBytes);
    const start = at + 2 + lengthBytes;
    elements.push({ tag: bytes[at], content: bytes.subarray(start, start + length) });
    at = start + length;
  }
  return elements;
}

/** The fields of the signed part of a certificate or a list. */
const fieldsOf = (der: Buffer): Element[] =>
  elementsOf(elementsOf(elementsOf(der)[0].content)[0].content);

/**
 * Whether a list of the certificate's issuer revokes it. Serial numbers are unique only within a CA.
 *
 * @param lists in PEM format, and accepted by OpenSSL
 */
export function isListed({ raw }: X509Certificate, lists: readonly string[]): boolean {
  const [serial, , issuer] = fieldsOf(raw).filter(({ tag }) => tag !== TAGS.version);
  return lists.some((text) => {
    const der = Buffer.from(text.replaceAll(/-----[^-]+-----|\s/g, ''), 'base64');
    const sequences = fieldsOf(der).filter(({ tag }) => tag === TAGS.sequence);
    const entries = elementsOf(sequences.at(2)?.content ?? Buffer.of());
    return (
      sequences[1].content.equals(issuer.content) &&
      entries.some(({ content }) => elementsOf(content)[0].content.equals(serial.content))
    );
  });
}
