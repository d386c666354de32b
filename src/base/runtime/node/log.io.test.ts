/** Tests the log of a real process on a pipe whose reader disconnects and reconnects. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  constants,
  createReadStream,
  mkdtempSync,
  openSync,
  readSync,
  rmSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, test } from 'vitest';

/** Logs each input line, then echoes it to stdout. */
const PROGRAM = `
  import { createLog } from ${JSON.stringify(join(import.meta.dirname, 'log.ts'))};
  import { createInterface } from 'node:readline';
  const log = createLog({ format: process.argv[1] });
  for await (const line of createInterface(process.stdin)) {
    log.write('info', line);
    setImmediate(() => console.log(line));
  }`;

test.each(['json', 'text'])(
  'a %s log without a reader drops lines and reports them, without crashing',
  async (format) => {
    const directory = mkdtempSync(join(tmpdir(), 'cachectl-log-'));
    const fifo = join(directory, 'log');
    execFileSync('mkfifo', [fifo]);
    const reader = openSync(fifo, constants.O_RDONLY | constants.O_NONBLOCK);
    const args = [fifo, process.execPath, '--input-type=module', '--eval', PROGRAM, format];
    const child = spawn('sh', ['-c', 'exec "$@" 2>"$0"', ...args], {
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    const said = createInterface(child.stdout)[Symbol.asyncIterator]();
    const log = async (line: string) => {
      child.stdin.write(`${line}\n`);
      expect((await said.next()).value).toBe(line);
    };
    try {
      await log('one');
      const bytes = Buffer.alloc(4096);
      expect(bytes.toString('utf8', 0, readSync(reader, bytes))).toContain('one');
      closeSync(reader);
      await log('two');
      await log('three');
      const file = createReadStream(fifo);
      await once(file, 'open');
      await log('four');
      const lines = createInterface(file)[Symbol.asyncIterator]();
      const found = `${String((await lines.next()).value)}\n${String((await lines.next()).value)}`;
      expect(found).toContain('four');
      expect(found).toContain('lines of this log could not be written');
      expect(found).toMatch(/lines(?:=|":)2\b/);
      child.stdin.end();
      await once(child, 'exit');
      expect(child.exitCode).toBe(0);
    } finally {
      child.kill('SIGKILL');
      rmSync(directory, { recursive: true });
    }
  },
);
