/** Tells the user of `validate` what the steps of each stage are, and which of them its limits judge. Pure. */

import { type Outline, type StageOutline, turnsIn } from '../criteria/mod.ts'

/**
 * Returns a text for `paceline validate` about each stage with `steps`. It says whether they are turns (one agent, endpoint or fault at a
 * time), a search or a list, and which steps must meet the limits of `expect`.
 */
export function describeSteps({ stages }: Outline): string[] {
  return stages.flatMap((stage) => {
    if (stage.stepKind === undefined) return []

    return `The steps of "${stage.name}" are ${SENTENCES[stage.stepKind](stage).join('. ')}.`
  })
}

const KNEE = 'the knee, or the best step if the curve has no knee before its last step'

const SENTENCES = { turns: ofTurns, search: ofSearch, list: ofList }

function ofTurns(): string[] {
  return ['turns: every step must meet the limits, and the worst one is the answer']
}

function ofSearch({ limit, hasErrorShare, isPeak, acceptsBusy }: StageOutline): string[] {
  const ofCurve = isPeak ? 'the peak, which is the step with the highest rate' : KNEE
  const answer = limit === undefined ? ofCurve : 'the best step within stop_when'
  const which = limit === undefined ? 'any step' : 'any step within stop_when'

  return [
    `a search: limits judge ${answer}`,
    `A lower limit on the rate is also met by ${which} that meets all limits`,
    `Overload after a good step is no failure${hasErrorShare ? ', up to max_error_share' : ''}`,
    ...(acceptsBusy ? ['The same holds for "busy" answers in any step'] : []),
  ]
}

function ofList({ iterations }: StageOutline): string[] {
  const steps = iterations[0]?.steps ?? []
  const [turn] = turnsIn(steps)
  const hasSizes = steps.some(({ setting }) => setting === 'size')

  return [
    `a list: limits judge ${KNEE}`,
    'A lower limit on the rate is also met by any step that meets all limits',
    ...(hasSizes ? ['Each size must meet the limits on latency and errors'] : []),
    ...(turn === undefined ? [] : [`The values of ${turn.setting} are turns, and each has its own list`]),
    'In an acceptance record, every step must meet the limits on latency, errors and pauses',
  ]
}
