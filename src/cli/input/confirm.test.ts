import { expect, test } from 'vitest';
import { confirmOrRefuse } from './confirm.ts';

test('--yes answers without a prompt', async () => {
  await expect(confirmOrRefuse('Remove all?', { yes: true })).resolves.toBeUndefined();
});

test('without a terminal, fails with exit code 7 and suggests --yes', async () => {
  await expect(confirmOrRefuse('Remove all?', { yes: false })).rejects.toMatchObject({
    code: 'ERR_CACHECTL_REFUSED',
    exitCode: 7,
    message: 'Remove all? There is no terminal to confirm on, so nothing was changed',
    hint: 'Confirm with --yes.',
  });
});
