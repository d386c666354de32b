import { pino } from 'pino';
import type { Log, LogFields, LogLevel } from '../ports.ts';
import { LineOutput } from './line-output.ts';

export interface LogOptions {
  /** Messages below this level are dropped. Default `info`. */
  level?: LogLevel | 'silent';
  /** `json` for machines, a line each; `text` for people. Default `text` on a terminal. */
  format?: 'json' | 'text';
}

const LINES_LOST = 'lines of this log could not be written';

/**
 * A log on standard error: standard output is for data. In a file and on a terminal a line is
 * written before `write` returns.
 */
export function createLog(options: LogOptions = {}): Log {
  const level = options.level ?? 'info';
  const format = options.format ?? (process.stderr.isTTY ? 'text' : 'json');
  return format === 'text' ? textLog(level) : jsonLog(level);
}

function jsonLog(level: LogLevel | 'silent'): Log {
  const output = new LineOutput(process.stderr, (lines, reason) => {
    const time = new Date().toISOString();
    return `${JSON.stringify({ level: 'warn', time, lines, reason, msg: LINES_LOST })}\n`;
  });
  const logger = pino(
    {
      level,
      base: null,
      timestamp: pino.stdTimeFunctions.isoTime,
      // Log pipelines expect level names, not numbers.
      formatters: { level: (name) => ({ level: name }) },
    },
    output,
  );
  return { write: (lineLevel, message, fields) => logger[lineLevel](fields ?? {}, message) };
}

const RANK: Readonly<Record<LogLevel | 'silent', number>> = {
  debug: 20,
  info: 30,
  warn: 40,
  error: 50,
  silent: Infinity,
};

function textLog(level: LogLevel | 'silent'): Log {
  const output = new LineOutput(process.stderr, (lines, reason) =>
    textLine('warn', LINES_LOST, { lines, reason }),
  );
  return {
    write(lineLevel, message, fields) {
      if (RANK[lineLevel] >= RANK[level]) output.write(textLine(lineLevel, message, fields));
    },
  };
}

function textLine(level: LogLevel, message: string, fields: LogFields = {}): string {
  const time = new Date().toISOString().slice(11, 23);
  const pairs = Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => ` ${name}=${String(value)}`);
  return `${time} ${level.padEnd(5)} ${message}${pairs.join('')}\n`;
}
