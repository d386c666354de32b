/** A planned switch as an operator sees it: the old and new primaries, and the receipt. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { z } from 'zod';
import { asShardId } from '../../../src/model/index.ts';
import { ClusterProcesses } from '../../harness/cluster-processes.ts';

let cluster: ClusterProcesses;

beforeAll(async () => {
  cluster = await ClusterProcesses.start({ nodes: 2, replicas: 1, metaPeers: 1 });
});

afterAll(async () => cluster?.[Symbol.asyncDispose]());

async function primaryOf(shard: number): Promise<string | undefined> {
  const { shard: shown } = await cluster.ask('shard.show', { shard: asShardId(shard) });
  return shown.copies.find(({ role }) => role === 'primary')?.name;
}

const receiptsSchema = z.array(
  z.object({
    epoch: z.number(),
    shard: z.number(),
    kind: z.string(),
    oldPrimaryName: z.string().nullable(),
    newPrimaryName: z.string().nullable(),
    writesAtRisk: z.number(),
  }),
);

async function receipts(...flags: readonly string[]): Promise<z.infer<typeof receiptsSchema>> {
  return receiptsSchema.parse(await cluster.data('receipt', 'list', ...flags));
}

/** The cells of a table's rows. Only a timestamp contains a space. */
function rowsOf(data: string): string[][] {
  const [, ...lines] = data.trimEnd().split('\n');
  return lines.map((line) => line.trim().split(/\s{2,}/));
}

test('a failover names the old primary, and its receipt is listed @all', async () => {
  const before = await primaryOf(3);
  const other = cluster.nodes.map(({ name }) => name).find((name) => name !== before);
  const { exit, out } = await cluster.cachectl('failover', '3', '--wait');
  expect(exit).toBe(0);
  expect(rowsOf(out)[0].slice(1, 6)).toEqual(['3', 'switch', before, other, 'done']);
  expect(await primaryOf(3)).toBe(other);
  const moves = await cluster.cachectl('move', 'list', '--all');
  expect(rowsOf(moves.out).at(-1)?.slice(1, 6)).toEqual(['3', 'switch', before, other, 'done']);

  await cluster.cachectl('failover', '5', '--wait');
  expect(await receipts()).toHaveLength(2);
  const [receipt, ...rest] = await receipts('--shard', '3');
  expect(rest).toEqual([]);
  expect(receipt).toMatchObject({
    shard: 3,
    kind: 'switch',
    oldPrimaryName: before,
    newPrimaryName: other,
    writesAtRisk: 0,
  });
  expect((await receipts('--limit', '1')).map(({ shard }) => shard)).toEqual([5]);
  expect(await receipts('--since', '1h')).toHaveLength(2);
  expect(await receipts('--shard', '4')).toEqual([]);
});

test('receipt list supports the standard output formats @all', async () => {
  const { out: table } = await cluster.cachectl('receipt', 'list', '--shard', '3');
  expect(table).toMatch(/^EPOCH +SHARD +KIND +FROM +TO +WHEN +WRITES AT RISK +BYTES +TIME\n/);
  const { out: wide } = await cluster.cachectl('receipt', 'list', '-o', 'wide');
  expect(wide).toMatch(/^EPOCH .* OFFSET BEFORE +OFFSET AFTER\n/);
  const [{ epoch }] = await receipts('--shard', '3');
  const names = await cluster.cachectl('receipt', 'list', '--shard', '3', '-o', 'name');
  expect(names.out).toBe(`${epoch}/3\n`);
  const yaml = await cluster.cachectl('receipt', 'list', '--shard', '3', '-o', 'yaml');
  expect(yaml.out).toContain('kind: ReceiptList\n');
  const bad = await cluster.cachectl('receipt', 'list', '--shard', '16384');
  expect(bad.exit).toBe(2);
  expect(bad.output).toContain("--shard is '16384'");
});
