/** Text for terminals that are only so wide. */

/**
 * `text` in lines of at most `columns` characters, broken at spaces. A word that is longer than that
 * has a line of its own, as it is.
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
