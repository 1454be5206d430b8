/** What a command can say about a plan whose end no agent has told it. Pure. */

import { type Ending, firstOf, type StopRequest, someOf } from '../../barrier/mod.ts'
import type { SessionOptions } from './session-options.ts'

export type UnheardEnd =
  /** The command ends the agents that the user has stopped. */
  | { readonly is: 'stopped'; readonly ending: StopRequest }
  /** The plan can't go on. */
  | { readonly is: 'lost'; readonly ending: Ending }
  /** The plan may well complete, or have completed, so its results must not be marked as ended. */
  | { readonly is: 'unknown'; readonly reason: string }

interface Heard {
  /** The agents that aren't known to have ended. */
  readonly silent: readonly string[]
  readonly isAccepted: boolean
  /** The command's last news of the agents is that they didn't answer. */
  readonly wasOutOfReach: boolean
  /** Null unless the user has stopped the plan. */
  readonly stop: StopRequest | null
}

const ENDED_MEANWHILE =
  'the agents were out of reach, and have ended meanwhile. They may have finished the plan: "paceline report" shows the verdict in their own result folders'

/** Decides how the plan has ended, as far as the command knows. It only offers `--attach` if an agent can still run. */
export function unheardEnd(
  { silent, isAccepted, wasOutOfReach, stop }: Heard,
  { children, hosts, runId }: Pick<SessionOptions, 'children' | 'hosts' | 'runId'>,
): UnheardEnd {
  // Children end with their command, whether they answer or not.
  if (children?.areAll)
    return stop === null ? { is: 'lost', ending: { code: 'peers_lost' } } : { is: 'stopped', ending: stop }

  if (silent.length > 0) {
    if (!isAccepted) return { is: 'lost', ending: { code: 'peers_silent', ...firstOf(silent) } }

    const attach = `"paceline submit --attach --run-id ${runId}" fetches its results`
    return { is: 'unknown', reason: `no connection to ${someOf(silent)}; the plan may still be running. ${attach}` }
  }

  // Nodes with `--once` only wait a minute for a submitter that is cut off. Hosts have been asked how theirs have ended.
  if (isAccepted && wasOutOfReach && hosts === undefined) return { is: 'unknown', reason: ENDED_MEANWHILE }
  return { is: 'lost', ending: { code: 'peers_lost' } }
}
