/** Why a group can't be joined, or a meeting took place without this process. */

export type GroupErrorCode =
  /** An option or argument is wrong; the message names it. */
  | 'BAD_OPTION'
  /** The data is too large for a meeting. Nothing was sent, so the process may meet with less. */
  | 'TOO_LARGE'
  /** Another member has the same name. */
  | 'NAME_TAKEN'
  /** Fewer than `size` members came within `joinTimeoutMs`. */
  | 'NOT_ENOUGH_MEMBERS'
  /** Policy `all_or_nothing`: a member was lost, or took longer than `timeoutMs`. */
  | 'MEMBER_LOST'
  /** At most half of the members are left or can be reached. The others may have continued. */
  | 'NO_MAJORITY'
  /** The others continued without this process, because it was late or didn't answer. */
  | 'EXCLUDED'
  /** This process and the others met with different labels. It is still connected and may meet again. */
  | 'OUT_OF_STEP'
  /** This process has left the group. */
  | 'LEFT'

/**
 * Says why a group can't be joined, or a meeting has failed. `code` is stable. After any code but `BAD_OPTION`, `TOO_LARGE` and
 * `OUT_OF_STEP`, the process is no longer in the group.
 */
export class GroupError extends Error {
  override readonly name = 'GroupError'
  readonly code: GroupErrorCode

  constructor(code: GroupErrorCode, message: string, cause?: unknown) {
    super(message, { cause })
    this.code = code
  }
}
