/** Runs the cases in `cts.json` of tair-opensource/resp-compatibility against a server. */
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { elementsOf, WireClient } from './wire-client.ts';

const caseSchema = z.object({
  name: z.string(),
  command: z.array(z.string()),
  result: z.array(z.unknown()),
  tags: z.string().optional(),
  command_binary: z.boolean().optional(),
  sort_result: z.boolean().optional(),
  skipped: z.boolean().optional(),
});

export type CompatCase = z.infer<typeof caseSchema>;

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t', b: '\b', a: '\x07' };

/** Reads the cases for a standalone server. */
export function readCompatCases(path: string): CompatCase[] {
  const cases = z.array(caseSchema).parse(JSON.parse(readFileSync(path, 'utf8')));
  return cases.filter(({ tags, skipped }) => tags !== 'cluster' && skipped !== true);
}

function wordsOf(line: string, isBinary: boolean): Buffer[] {
  return (line.match(/"[^"]*"|[^ ]+/g) ?? []).map((quoted) => {
    const word = quoted.replace(/^"([^]*)"$/, '$1');
    const text = word.replaceAll(/\\(?:x(..)|(.))/g, (whole, hex?: string, letter = '') => {
      if (!isBinary) return whole;
      return hex === undefined
        ? (ESCAPES[`${letter}`] ?? `${letter}`)
        : String.fromCharCode(parseInt(hex, 16));
    });
    return Buffer.from(text, 'latin1');
  });
}

function valueOf(reply: Buffer): unknown {
  const text = reply.toString();
  if (/^[$*]-1/.test(text)) return null;
  if (text.startsWith('*')) return elementsOf(reply).map(valueOf);
  if (text.startsWith(':')) return Number(text.slice(1));
  if (text.startsWith('-')) return { error: text };
  return text.slice(text.startsWith('$') ? text.indexOf('\n') + 1 : 1, -2);
}

/** Sorts the innermost lists. */
function sorted(value: unknown): unknown {
  if (!Array.isArray(value)) return value;
  return value.some(Array.isArray) ? value.map(sorted) : value.map(String).toSorted();
}

/** One line per failed case, starting with its name. The server is flushed before each case. */
export async function failedCompatCases(
  port: number,
  cases: readonly CompatCase[],
): Promise<string[]> {
  const failures: string[] = [];
  for (const {
    name,
    command,
    result,
    command_binary: isBinary = false,
    sort_result: isUnordered,
  } of cases) {
    await using client = await WireClient.to(port);
    await client.ask('FLUSHALL');
    for (const [index, line] of command.entries()) {
      const both = [valueOf(await client.ask(...wordsOf(line, isBinary))), result[index]];
      const [found, expected] = isUnordered === true ? both.map(sorted) : both;
      if (isDeepStrictEqual(found, expected)) continue;
      failures.push(`${name}: ${line.slice(0, 60)} gives ${JSON.stringify(found)}`);
      break;
    }
  }
  return failures;
}
