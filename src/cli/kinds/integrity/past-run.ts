/** What result folders know of a run that `paceline verify` checks again. */

import { usageError } from '../../../shared/errors.ts'
import { States, type Topic } from '../../../work/channel/topic.ts'
import { ledgerTopic } from '../../../work/kinds/integrity/topic.ts'
import type { StageWork } from '../../../work/types.ts'
import { agentOfWriter } from '../../../work/writers.ts'

/** The iteration at `position` n, counted from 1, begins with the decision of sequence n - 1, and ends with that of sequence n. */
export interface PastRun {
  readonly dir: string
  readonly iterations: readonly {
    readonly name: string
    readonly position: number
    readonly cleans?: boolean | undefined
    workFor(agent: string): StageWork
  }[]
  readonly decisions: readonly {
    readonly kind: string
    readonly sequence: number
    readonly members: readonly string[]
    readonly returned?: readonly string[] | undefined
    readonly startAt: number | null
  }[]
  /** The messages that the folder has kept from the channel. */
  statesOf<Message>(topic: Topic<Message>): readonly Message[]
  /** Also earlier ones, if the folder still has its journal. */
  journalOf<Message>(topic: Topic<Message>): readonly Message[]
}

/** Merges what several result folders know of one run. Throws PacelineError if they are of different runs. */
export function joinRuns(runs: readonly [PastRun, ...PastRun[]]): PastRun {
  const [first] = runs
  const startOf = ({ decisions: [start] }: PastRun): string => `${start?.startAt} ${start?.members}`
  const stranger = runs.find((one) => startOf(one) !== startOf(first))
  if (stranger !== undefined) {
    const message = `${first.dir} and ${stranger.dir} are results of different runs: verify them one by one`
    throw usageError(message)
  }
  // After a network split one side has given up, and the other one may have gone on to a cleanup.
  const progress = ({ decisions }: PastRun): number =>
    decisions.reduce((sum, { kind }) => sum + (kind === 'abort' ? 0.5 : 1), 0)
  const furthest = runs.reduce((best, one) => (progress(one) > progress(best) ? one : best))
  const statesOf = <Message>(topic: Topic<Message>): Message[] => {
    const states = topic.state && new States(topic.state)
    for (const run of runs) for (const message of run.statesOf(topic)) states?.add(message)
    return states?.all() ?? []
  }
  return { ...furthest, statesOf, journalOf: (topic) => runs.flatMap((run) => run.journalOf(topic)) }
}

/** The agents of a run, each with the name of its host if that is known. */
export function hostNamesOf({ decisions, statesOf }: PastRun): Map<string, string | undefined> {
  const names = new Map<string, string | undefined>(decisions[0]?.members.map((agent) => [agent, undefined]))
  for (const { writer, home } of statesOf(ledgerTopic)) names.set(agentOfWriter(writer), home?.disk?.host)
  return names
}
