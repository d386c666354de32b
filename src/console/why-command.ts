/** Builds the `cachectl why` command for a key, to be pasted into a shell. */

/** Text that needs no quoting in a shell. */
const PLAIN = /^[\w.:/][\w.:/-]*$/;

/** Quotes any text as one shell word. */
const shellWord = (text: string): string =>
  PLAIN.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;

/** @param tenant undefined for the default tenant */
export function whyCommand(key: string, tenant: string | undefined): string {
  const of = tenant === undefined ? '' : ` --tenant ${shellWord(tenant)}`;
  // Without `--`, a key that starts with a dash would be read as a flag.
  return `cachectl why${of} ${key.startsWith('-') ? '-- ' : ''}${shellWord(key)}`;
}
