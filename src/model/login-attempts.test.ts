import { describe, expect, it } from 'vitest';
import { LoginAttempts } from './login-attempts.ts';

interface Login {
  readonly host?: string;
  readonly user?: string;
  readonly isRight?: boolean;
}

/** The reply delay of each login, with one login every `gapMs`. */
function delays(gapMs: number, logins: readonly Login[]): number[] {
  let nowMs = 0;
  const attempts = new LoginAttempts({
    clock: { monotonicUs: () => nowMs * 1000, wallUs: () => 0 },
    timers: {
      after: (delayMs, callback) => {
        found.push(delayMs);
        callback();
        return { cancel() {} };
      },
      defer() {},
    },
  });
  const found: number[] = [];
  for (const { host = '10.0.0.1', user = 'shop', isRight = false } of logins) {
    const before = found.length;
    attempts.tried(host, user, isRight, () => {
      if (found.length === before) found.push(0);
    });
    nowMs += gapMs;
  }
  return found;
}

const wrong = (count: number, hostOf: (index: number) => string = () => '10.0.0.1'): Login[] =>
  Array.from({ length: count }, (_, index) => ({ host: hostOf(index) }));

describe('failed logins', () => {
  it('are increasingly delayed once there are many, up to a limit', () => {
    const found = delays(0, wrong(30));
    expect(found.slice(0, 10)).toEqual(Array.from({ length: 10 }, () => 0));
    expect(found.slice(10, 13)).toEqual([1000, 2000, 3000]);
    expect(found.at(-1)).toBe(3000);
  });

  it('are not delayed at one per second, or from different addresses', () => {
    expect(Math.max(...delays(1000, wrong(100)))).toBe(0);
    expect(
      Math.max(
        ...delays(
          0,
          wrong(100, (index) => `10.0.0.${index}`),
        ),
      ),
    ).toBe(0);
  });

  it('from one IPv6 network are counted together', () => {
    expect(
      Math.max(
        ...delays(
          0,
          wrong(20, (index) => `2001:db8:1:2:${index}::1`),
        ),
      ),
    ).toBe(3000);
  });

  it('also delay a valid login from that address, unless the user logged in before', () => {
    const right = { user: 'cart', isRight: true };
    expect(delays(0, [...wrong(30), right]).at(-1)).toBe(3000);
    expect(delays(0, [right, ...wrong(30), right]).at(-1)).toBe(0);
    expect(delays(0, [...wrong(30), { ...right, host: '10.0.0.2' }]).at(-1)).toBe(0);
  });
});
