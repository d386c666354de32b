import { expect, test } from 'vitest';
import { checkBinding } from './stream-binding.ts';

class Handle {
  useUserBuffer(): void {}
  readStart(): void {}
  readStop(): void {}
  writeBuffer(): void {}
  writev(): void {}
  get writeQueueSize(): number {
    return 0;
  }
}

const BINDING = {
  WriteWrap: Handle,
  streamBaseState: new Int32Array(5),
  kReadBytesOrError: 0,
  kLastWriteWasAsync: 1,
};

test('rejects a Node.js version whose handles lack required methods', () => {
  expect(checkBinding(BINDING, { TCP: Handle })).toBe(BINDING);
  class Other {
    readStart(): void {}
    readStop(): void {}
  }
  expect(() => checkBinding(BINDING, { TCP: Other })).toThrow(
    'missing: useUserBuffer, writeBuffer, writev, writeQueueSize',
  );
  expect(() => checkBinding(BINDING, {})).toThrow('missing: useUserBuffer');
  expect(() => checkBinding({}, { TCP: Handle })).toThrow('missing: the binding');
});
