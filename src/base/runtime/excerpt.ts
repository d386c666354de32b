/** The start of a client's text, for a log that keeps it. A slice would keep all of the text alive. */
export function excerpt(text: string, lengthMax: number): string {
  return Buffer.from(text.slice(0, lengthMax), 'utf16le').toString('utf16le');
}
