/**
 * The memory through which instrumented code and the host exchange frames. The interpreter's own
 * data begins at address 1024, and the first words must read as zero: see `NO_SLOT`.
 */
export const ADDRESS = Object.freeze({
  /** Not zero while the stack is being unwound. */
  isUnwinding: 64,
  /** What the call at which a frame stopped has returned. */
  result: 72,
  /** A frame begins here, with the address of its end. */
  frame: 80,
  function: 84,
  /** The number of the call at which the frame stopped, from 1. */
  site: 88,
  locals: 96,
  end: 1024,
});
export const LOCAL_BYTES = 8;
/** The export that continues the frame at `ADDRESS.frame`. */
export const RESUME_EXPORT = 'resume';
