/** How often the command reads the servers. bench/servers measures what these limits cost. Pure. */

/** These keep the command under a fifth of a core, also on a machine that is a few times slower than that of the benchmark. */
const READINGS_PER_SECOND_MAX = 120
const REPLY_BYTES_PER_SECOND_MAX = 12 * 1024 * 1024
/** This keeps a large server that is read over SSH under 1 % of a core. */
const SSH_BYTES_PER_SECOND_MAX = 96 * 1024

/** What one reading of all servers costs. */
export interface Round {
  readonly servers: number
  readonly replyBytes: number
  /** Of the largest reply over SSH. */
  readonly sshBytes: number
  /** What it adds to the result folder. */
  readonly fileBytes: number
}

/** Returns the least time between two readings of all servers that keeps all limits, in seconds. */
export function secondsOfRound(round: Round, fileBytesPerSecondMax: number): number {
  return Math.max(
    round.servers / READINGS_PER_SECOND_MAX,
    round.replyBytes / REPLY_BYTES_PER_SECOND_MAX,
    round.sshBytes / SSH_BYTES_PER_SECOND_MAX,
    round.fileBytes / fileBytesPerSecondMax,
  )
}
