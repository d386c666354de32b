import { describe, expect, test } from 'vitest';
import { checkKey, type KeyRead, type KeyWrite } from './key-history.ts';

function write(value: string | undefined, calledAtUs: number, returnedAtUs?: number): KeyWrite {
  return { value, calledAtUs, returnedAtUs, isRefused: false };
}

function read(value: string | undefined, calledAtUs: number): KeyRead {
  return { value, calledAtUs, returnedAtUs: calledAtUs + 1 };
}

const TWO = [write('a', 0, 10), write('b', 20, 30)];
const never = () => 'nothing is lost here';

describe('the key history checker', () => {
  test('accepts the last acknowledged write and writes still in flight', () => {
    expect(checkKey('k', TWO, [read('b', 40)], never)).toBeUndefined();
    expect(checkKey('k', TWO, [read('a', 25)], never)).toBeUndefined();
    expect(checkKey('k', [...TWO, write('c', 35)], [read('c', 40), read('b', 50)], never)).toBe(
      undefined,
    );
  });

  test('detects a lost write, a resurrected value, and a value that was never written', () => {
    expect(checkKey('k', TWO, [read('a', 40)], never)?.kind).toBe('lost');
    expect(checkKey('k', TWO, [read(undefined, 40)], never)?.kind).toBe('lost');
    const deleted = [...TWO, write(undefined, 40, 50)];
    expect(checkKey('k', deleted, [read('b', 60)], never)?.kind).toBe('lost');
    expect(checkKey('k', TWO, [read('x', 40)], never)?.kind).toBe('unknown-value');
  });

  test('tolerates only the writes that are allowed to be lost', () => {
    const [first, second] = TWO;
    const only = (of: KeyWrite) => (lost: KeyWrite) => (lost === of ? undefined : 'kept');
    expect(checkKey('k', TWO, [read('a', 40)], only(second))).toBeUndefined();
    expect(checkKey('k', TWO, [read('a', 40)], only(first))?.sentence).toContain('kept');
    expect(checkKey('k', TWO, [read(undefined, 40)], only(second))?.kind).toBe('lost');
  });

  test('treats rejected writes as never applied', () => {
    const refused = { ...write('b', 20), isRefused: true };
    expect(checkKey('k', [TWO[0], refused], [read('a', 40)], never)).toBeUndefined();
    expect(checkKey('k', [TWO[0], refused], [read('b', 40)], never)?.kind).toBe('unknown-value');
  });
});
