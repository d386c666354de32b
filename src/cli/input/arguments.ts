/** Positional arguments. Without `ignoreStdin`, oclif would read a missing one from standard input. */
import { Args } from '@oclif/core';
import { asShardId, type ShardId } from '../../model/ids.ts';
import { badValue, count, duration, type Range } from './kinds.ts';

export const textArgument = (description: string) =>
  Args.string({ description, required: true, ignoreStdin: true });

export const optionalArgument = (description: string) =>
  Args.string({ description, ignoreStdin: true });

function numberOf(place: string, text: string, max: number): number {
  const kind = count({ min: 0, max });
  const value = kind.parse(text);
  if (value === undefined) throw badValue(place, text, kind.form);
  return value;
}

export const shardArgument = Args.custom<ShardId>({
  ignoreStdin: true,
  parse: (text) => Promise.resolve(asShardId(numberOf('SHARD', text, 16_383))),
});

/** Milliseconds. */
export const durationArgument = (range: Range) =>
  Args.custom<number>({
    ignoreStdin: true,
    parse: (text) => {
      const kind = duration(range);
      const value = kind.parse(text);
      if (value === undefined) throw badValue('DURATION', text, kind.form);
      return Promise.resolve(value);
    },
  });

export const moveArgument = Args.custom<number>({
  ignoreStdin: true,
  parse: (text) => Promise.resolve(numberOf('MOVE', text, Number.MAX_SAFE_INTEGER)),
});
