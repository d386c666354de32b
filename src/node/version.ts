/**
 * The Redis version reported to clients. Commands and error texts follow 7.2, plus the hash
 * commands of 7.4. Some clients enable client-side caching only from 7.4 on.
 */
export const REDIS_VERSION = '7.4.0';
