/** The timers of Linux's TCP with its default settings, on a network with a short round trip. */

/** The initial retransmission timeout. It doubles each time, up to the maximum. */
export const RETRANSMIT_US = 200_000;
const RETRANSMIT_US_MAX = 120_000_000;

/** When a sender gives up on unacknowledged data: `tcp_retries2` = 15. */
export const GIVE_UP_US = 924_600_000;
/** When a connection attempt is given up: `tcp_syn_retries` = 6. */
export const CONNECT_GIVE_UP_US = 127_000_000;

/** The idle time is the system's default. Node.js sets the other two. */
export const KEEP_ALIVE = Object.freeze({ idleMs: 7_200_000, intervalMs: 1000, probes: 10 });

/** The time until the next retransmission of data that was first sent `waitedUs` ago. */
export function untilRetransmissionUs(waitedUs: number): number {
  let atUs = 0;
  for (let us = RETRANSMIT_US; atUs <= waitedUs; us = Math.min(2 * us, RETRANSMIT_US_MAX)) {
    atUs += us;
  }
  return atUs - waitedUs;
}
