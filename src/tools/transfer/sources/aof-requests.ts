/** Logged commands that cannot be replayed as they are. */

/** `XCLAIM key group consumer 0 id TIME ms RETRYCOUNT count FORCE JUSTID LASTID id` */
const CLAIM = { length: 14, id: 5, lastId: 13 } as const;

/**
 * Redis 7.0 logs `XREADGROUP` as one `XCLAIM … LASTID` for each entry. That moves the group on, but does
 * not count the entry as read, so a literal replay leaves `entries-read` and the lag of the group wrong.
 * A real claim of the entry that was delivered last looks the same, but does not move the group.
 */
const READ_AND_CLAIM = `
local key, name, consumer, id = KEYS[1], ARGV[1], ARGV[2], ARGV[4]
for _, group in ipairs(redis.pcall('XINFO', 'GROUPS', key)) do
  if group[2] == name and group[8] ~= id then
    redis.call('XREADGROUP', 'GROUP', name, consumer, 'COUNT', 1, 'NOACK', 'STREAMS', key, '>')
  end
end
return redis.pcall('XCLAIM', key, unpack(ARGV))`;

/**
 * Only a file that Redis has not written has commands that block or change how the connection is answered.
 * In a script, the first kind returns at once, as when Redis loads the file, and the second is refused.
 */
const MAY_NOT_REPLY =
  /^(B[LRZ]M?POP.*|BLMOVE|XREAD.*|WAIT|LEASE\.GET|[PS]?(UN)?SUBSCRIBE|MONITOR|QUIT)$/i;
/** Lua's `unpack` fails on a little more. */
const UNPACKED_MAX = 7900;
const AT_ONCE = 'return redis.pcall(unpack(ARGV))';

/** The request that reproduces the effect of a logged command. */
export function requestFor(command: readonly Buffer[]): ReadonlyArray<Buffer | string> {
  const name = command[0].toString('latin1', 0, 16);
  const isMuting =
    /^CLIENT$/i.test(name) && /^REPLY$/i.test(command.at(1)?.toString('latin1', 0, 8) ?? '');
  if ((isMuting || MAY_NOT_REPLY.test(name)) && command.length <= UNPACKED_MAX)
    return ['EVAL', AT_ONCE, '0', ...command];
  const mayBeRead =
    command.length === CLAIM.length &&
    name === 'XCLAIM' &&
    command[CLAIM.id].equals(command[CLAIM.lastId]);
  return mayBeRead ? ['EVAL', READ_AND_CLAIM, '1', ...command.slice(1)] : command;
}
