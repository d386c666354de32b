/** What happens to tests whose outside program is not installed. */

/**
 * Prints that the program's tests are skipped. Under `CI=true` it throws, unless the program is
 * optional there too.
 *
 * @param source where to get the program
 */
export function reportMissing(program: string, source: string, { isOptional = false } = {}): void {
  const message = `${program} is not installed (${source})`;
  if (process.env['CI'] === 'true' && !isOptional) throw new Error(message);
  process.stderr.write(`${message}: its tests are skipped\n`);
}
