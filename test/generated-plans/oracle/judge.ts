/** Judges a run on healthy storage. Nothing that the oracle imports comes from src. */

import { type Case, yamlOf } from '../case.ts'
import { isBookkeeping } from '../names.ts'
import { keyOf } from '../storage.ts'
import { judgeDepths } from './depth-rules.ts'
import { type Evidence, type Finding, findingFor, type Refusal, type Run } from './evidence.ts'
import { judgeAmounts, judgeRequests } from './load-rules.ts'
import { judgeRows } from './row-rules.ts'
import { Scene } from './scene.ts'
import {
  judgeChanges,
  judgeCleanup,
  judgeCleanupWithLoss,
  judgeForeignObjects,
  judgePrepare,
  judgePrepareWithLoss,
} from './state-rules.ts'
import { judgeVerdict } from './verdict-rules.ts'

/** In the order of the run, so later findings may follow from the first. */
export function judge(given: Case, evidence: Evidence): Finding[] {
  if ('problems' in evidence) return judgeRefusal(given, evidence)
  if (given.impossibleStage !== undefined) {
    return [
      { kind: 'an impossible plan was accepted', stage: given.impossibleStage, detail: 'its objects cannot exist' },
    ]
  }

  const scenes = evidence.iterations.map((iteration) => new Scene(given, evidence, iteration))
  const findings = scenes.flatMap((scene) => {
    const isAborted = evidence.abort !== undefined && scene === scenes.at(-1)
    const ofDepths = scene.stage.workload === undefined || scene.hasLoss ? [] : judgeDepths(scene, evidence)
    return [...judgeIteration(scene, isAborted), ...ofDepths].map((finding) => ({
      ...finding,
      stage: scene.stage.name,
    }))
  })
  if (evidence.abort !== undefined) return [...findings, { kind: 'the run was aborted', detail: evidence.abort }]
  return [...findings, ...judgeEnd(given, evidence), ...judgeVerdict(given, evidence, scenes)]
}

function judgeRefusal({ plan, impossibleStage }: Case, { problems }: Refusal): Finding[] {
  const detail = problems.map(({ line, message }) => `line ${line}: ${message}`).join('; ')
  if (impossibleStage === undefined) return [{ kind: 'a possible plan was refused', detail }]

  const lines = yamlOf(plan).split('\n')
  const namesStage = problems.some(({ line }) => lines[line - 1]?.includes(`name: ${impossibleStage},`))
  return namesStage ? [] : [{ kind: 'a refusal has the wrong line', detail }]
}

function judgeIteration(scene: Scene, isAborted: boolean): Finding[] {
  const { stage, iteration, given, hasLoss } = scene
  const survivors = iteration.reported.filter(({ agent }) => !hasLoss || agent !== given.loss?.agent)
  const errors = survivors.flatMap((one) => one.errors ?? [])

  const findings = [...judgeForeignObjects(scene), ...judgeRows(scene)]
  if (stage.workload !== undefined) findings.push(...judgeRequests(scene))
  findings.push(...findingFor('errors on healthy storage', errors))
  if (hasLoss && !isAborted && stage.type === 'cleanup') findings.push(...judgeCleanupWithLoss(scene))
  if (hasLoss && !isAborted && stage.type === 'prepare') findings.push(...judgePrepareWithLoss(scene))
  // The other rules are about finished work.
  if (isAborted || hasLoss || errors.length > 0) return findings

  findings.push(...judgeChanges(scene))
  if (stage.workload !== undefined) findings.push(...judgeAmounts(scene))
  if (stage.type === 'prepare') findings.push(...judgePrepare(scene))
  if (stage.type === 'cleanup') findings.push(...judgeCleanup(scene))
  return findings
}

function judgeEnd({ plan, loss }: Case, run: Run): Finding[] {
  const leftOut = plan.stages
    .filter(({ type }) => type !== 'prepare' || plan.skip === undefined)
    .filter(({ name }) => !run.iterations.some(({ stage }) => stage === name))
  const markers = loss === undefined ? run.final.filter(({ name }) => isBookkeeping(name)) : []
  return [
    ...findingFor(
      'a stage did not run',
      leftOut.map(({ name }) => name),
    ),
    ...findingFor('a lock file or marker was left', markers.map(keyOf)),
  ]
}
