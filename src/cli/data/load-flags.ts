/** The flag types that only the load generator uses. */
import { Flags } from '@oclif/core';
import { parseSize } from '../../model/quantities.ts';
import type { Span } from '../../tools/load/index.ts';
import { badValue } from '../input/kinds.ts';

const SPAN_FORM = "a size such as '100' or '4kb', or a range such as '64b-4kb'";

/** A size, or a range of sizes from which one is drawn. */
export const spanFlag = (range: { readonly min: number; readonly max: number }) =>
  Flags.custom<Span>({
    helpValue: '<size>[-<size>]',
    parse: (text, _context, { name }) => {
      const sizes = text.split('-').map(parseSize);
      const [min, max = min] = sizes;
      if (min !== undefined && max !== undefined && sizes.length <= 2 && min <= max) {
        if (min >= range.min && max <= range.max) return Promise.resolve({ min, max });
      }
      const form = `${SPAN_FORM}, from ${range.min} to ${range.max} bytes`;
      return Promise.reject(badValue(`--${name}`, text, form));
    },
  });

/** A decimal number. */
export const decimalFlag = (range: { readonly min: number; readonly max: number }) =>
  Flags.custom<number>({
    helpValue: '<number>',
    parse: (text, _context, { name }) => {
      const value = /^\d+(\.\d+)?$|^\.\d+$/.test(text) ? Number(text) : NaN;
      if (value >= range.min && value <= range.max) return Promise.resolve(value);
      const form = `a number from ${range.min} to ${range.max}`;
      return Promise.reject(badValue(`--${name}`, text, form));
    },
  });
