/** Shows a spinner on a terminal, for work that takes longer than a second. */
import { timers } from '../../base/runtime/node/clock.ts';

const DELAY_MS = 1000;
const FRAME_MS = 100;
const FRAMES = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];

const BAR_CELLS = 20;

/** There is one progress line, and the outermost call owns it. */
let isLineTaken = false;
let isPaused = false;

export const isProgressShown = (): boolean =>
  process.stderr.isTTY && process.env['CI'] === undefined;

/** @param share from 0 to 1 */
export function progressBar(share: number): string {
  const cells = Math.floor(share * BAR_CELLS);
  return `${'█'.repeat(cells)}${'░'.repeat(BAR_CELLS - cells)} ${Math.floor(share * 100)}%`;
}

/** Hides the progress line during a prompt. */
export async function withoutProgress<T>(work: () => Promise<T>): Promise<T> {
  isPaused = true;
  if (isLineTaken) process.stderr.write('\r\u001B[K');
  try {
    return await work();
  } finally {
    isPaused = false;
  }
}

/** @param label a function is called for each frame, so that it can show a count */
export async function withProgress<T>(
  label: string | (() => string),
  work: () => Promise<T>,
): Promise<T> {
  const { stderr } = process;
  if (!isProgressShown() || isLineTaken) return work();
  isLineTaken = true;
  let frame = 0;
  let isShown = false;
  const show = () => {
    isShown = true;
    const mark = FRAMES[frame++ % FRAMES.length];
    stderr.write(`\r\u001B[K${mark} ${typeof label === 'string' ? label : label()}`);
  };
  let next = timers.after(DELAY_MS, animate);
  function animate(): void {
    if (!isPaused) show();
    next = timers.after(FRAME_MS, animate);
  }
  try {
    return await work();
  } finally {
    isLineTaken = false;
    next.cancel();
    if (isShown) stderr.write('\r\u001B[K');
  }
}
