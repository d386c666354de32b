/** Word wrapping for terminals. */

/**
 * Breaks `text` at spaces into lines of at most `columns` characters. A longer word gets its own
 * line, unbroken.
 */
export function wrap(text: string, columns: number): string[] {
  const lines: string[] = [];
  let line: string | undefined;
  for (const word of text.split(' ')) {
    if (line !== undefined && line.length + 1 + word.length > columns) {
      lines.push(line);
      line = undefined;
    }
    line = line === undefined ? word : `${line} ${word}`;
  }
  return [...lines, line ?? ''];
}
