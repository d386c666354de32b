/** The interface between the instrumented interpreter and its host. */

/** Loop iterations between two calls of `TICK_IMPORT`: under a millisecond. */
export const STEPS_BETWEEN = 10_000;
export const MEMORY_IMPORT = 'memory';
/** The build's clock import, reused as the step callback. Scripts get no clock. */
export const TICK_IMPORT = 'emscripten_date_now';
/** The import through which the build copies 512 bytes or more. */
export const COPY_IMPORT = 'emscripten_memcpy_js';
/** The import through which the build makes a protected call. */
export const INVOKE_IMPORT = 'invoke_vii';
