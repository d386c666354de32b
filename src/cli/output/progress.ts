/** Shows that something is under way, where it takes longer than a second and somebody watches. */
import { timers } from '../../base/runtime/node/clock.ts';

const PATIENCE_MS = 1000;
const FRAME_MS = 100;
const FRAMES = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];

const BAR_CELLS = 20;

/** There is one line for progress, and the outermost work has it. */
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

/** @param words asked anew for each frame, so that they may count */
export async function withProgress<T>(
  words: string | (() => string),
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
    stderr.write(`\r\u001B[K${mark} ${typeof words === 'string' ? words : words()}`);
  };
  let next = timers.after(PATIENCE_MS, animate);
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
