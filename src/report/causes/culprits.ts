/**
 * A slow or failing endpoint makes each of its hosts report errors, retries and pauses. Lines about those would name innocent hosts, so
 * the line about the culprit stands for them. It only does if the figures show that nothing else had such trouble. Pure.
 */

import { type Cause, isCulprit, type RunSummary, type StageSummary } from '../../criteria/mod.ts'
import { culpritsAmong, explainsErrors, explainsWaits, isFailingHost, namesCulprit, roleOf } from '../../results/mod.ts'
import type { Mention } from './mentions.ts'

/** A pause or an outage that covers less of its stage says something new: when the culprit failed, and for how long. */
const LASTING_SHARE = 0.8

/**
 * Returns the causes to mention, without blaming hosts for the errors, retries and pauses that a slow or failing host or endpoint (the
 * culprit) explains. Such causes are dropped, get a `culprit` whose line stands for them, or lose their agents' names.
 */
export function blameOnlyCulprits(mentions: readonly Mention[], run: RunSummary): Mention[] {
  const stages = new Map(run.stages.map((stage) => [stage.sequence, stage]))
  const stageOf = ({ sequence = 0 }: Mention): StageSummary | undefined => stages.get(sequence)

  if (run.bottlenecks?.some(isCulprit)) {
    const culprits = culpritsAmong(run.stages.flatMap(({ causes }) => causes))
    return mentions.filter((mention) => !followsFrom(culprits, mention, stageOf(mention)))
  }

  // Lines about a guilty host name nobody else, so only endpoints and paths matter here.
  const ofEndpoints = mentions.filter((one) => namesCulprit(one) && one.values.endpoint !== undefined)
  const bySequence = Map.groupBy(ofEndpoints, ({ sequence }) => sequence)

  return mentions
    .filter((mention) => !isNamedByErrors(mention, stageOf(mention)))
    .map((mention) => {
      const stage = stageOf(mention)
      const culprits = bySequence.get(mention.sequence)
      return stage === undefined || culprits === undefined ? mention : besideEndpoints(mention, stage, culprits)
    })
}

/** The count of errors already says "all on h2". */
function isNamedByErrors(mention: Mention, stage: StageSummary | undefined): boolean {
  if (!isFailingHost(mention) || mention.agents.length > 1) return false
  return stage?.causes.some(({ values }) => values.onlyOn === mention.agents[0]) === true
}

function followsFrom(culprits: readonly Cause[], mention: Mention, stage: StageSummary | undefined): boolean {
  if (stage === undefined) return false

  const role = roleOf(mention, stage)
  if (role === null || !explainsErrors(culprits, stage)) return false
  return role === 'count_of_errors' || role === 'errors' || explainsWaits(culprits, stage)
}

/** `culprits`: those of its iteration, the failing ones first. */
function besideEndpoints(mention: Mention, stage: StageSummary, culprits: readonly Mention[]): Mention {
  const [culprit] = culprits
  const role = roleOf(mention, stage)
  if (culprit === undefined || role === null || !explainsErrors(culprits, stage)) return mention

  switch (role) {
    case 'errors':
      return { ...mention, culprit }
    // These have figures that the culprit's line lacks, so they only lose their names.
    case 'count_of_errors':
    case 'backlog': {
      const { onlyOn: _, ...values } = mention.values
      return { ...mention, values, agents: [] }
    }
    case 'wait':
      return explainsWaits(culprits, stage) && isUsualWait(mention, culprit, stage) ? { ...mention, culprit } : mention
  }
}

/** An endpoint whose p50 is 2 s explains a pause of 3 s, but not one of 30 s. */
function isUsualWait({ values }: Mention, culprit: Mention, stage: StageSummary): boolean {
  if (culprit.values.ms === undefined) return Number(values.seconds) >= LASTING_SHARE * stage.seconds

  return stage.ops.every(({ maxUs }) => maxUs / 1000 <= 2 * Number(culprit.values.ms))
}
