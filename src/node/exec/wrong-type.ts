/**
 * Aborts a command that finds a key of the wrong type. It is thrown because nearly any command can
 * meet it midway; the executor turns it into the `WRONGTYPE` reply.
 */
export class WrongTypeError extends Error {}
