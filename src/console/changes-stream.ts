/** Extracts the keys of changed records from the server-sent events of `/v1/watch`. */

/** The limit on one event's line, far above the size of any record. */
const LINE_CHARACTERS_MAX = 8 * 1024 * 1024;

export async function* keysOfChanges(stream: ReadableStream<Uint8Array>): AsyncIterable<string> {
  const reader = stream.getReader();
  const decoder = new TextDecoder();
  let rest = '';
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return;
    const lines = (rest + decoder.decode(value, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    if (rest.length > LINE_CHARACTERS_MAX) throw new RangeError('a line of the stream is too long');
    for (const line of lines) {
      const key = keyOf(line);
      if (key !== undefined) yield key;
    }
  }
}

function keyOf(line: string): string | undefined {
  if (!line.startsWith('data: ')) return undefined;
  const change: unknown = JSON.parse(line.slice('data: '.length));
  const isKeyed = typeof change === 'object' && change !== null && 'key' in change;
  return isKeyed && typeof change.key === 'string' ? change.key : undefined;
}
