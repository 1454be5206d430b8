/** Makes a case of a seed. It draws one change after another, and keeps those with which the plan surely works. Pure. */

import { Prng } from '../../sim/prng.ts'
import {
  agentsOf,
  type Case,
  type Existing,
  hasMarkers,
  isBucket,
  isIsolated,
  LISTED_FOLDER,
  type Loss,
  prepareOf,
  type Stage,
} from '../case.ts'
import { entriesWithSizeSteps, needsObjects } from '../entries.ts'
import { namesOf, topFolderOf } from '../names.ts'
import { isSound } from './forecast.ts'
import { drawLoad } from './loads.ts'
import { drawPrepare } from './prepares.ts'
import { drawSettings } from './settings.ts'
import { withTwins } from './twins.ts'
import { drawWrittenBlocks } from './written-blocks.ts'

const STAGES_MAX = 8
const ATTEMPTS = 30
/** Plans with written blocks have random numbers of their own, so a change to them leaves the other seeds as they are. */
const BLOCK_SEEDS = 1_000_003
/** The same for commands before stages. */
const COMMAND_SEEDS = 2_000_003

/** Some resemble the names of a plan. */
const FOREIGN_NAMES = ['notes.txt', 'prepared-00000900.dat', 'obj_0123456789abcdef_01234567_1_2_0_0', '01/keep.bin']

export function generate(seed: number): Case {
  const random = new Prng(seed)
  let given = drawSettings(random, seed)
  if (random.chance(0.4)) given.plan.prepare = drawPrepare(random, given)
  if (given.site !== 'bucket behind each endpoint' && random.chance(0.25)) given.existing.push(drawListed(random))

  given = withStages(random, given)
  const ofBlocks = new Prng(seed + BLOCK_SEEDS)
  if (!isBucket(given.site) && ofBlocks.chance(0.15))
    given = firstSound(given, () => drawWrittenBlocks(ofBlocks, given))
  if (random.chance(0.07)) return firstSound(given, () => withImpossibleStage(random, given))

  if (random.chance(0.15)) given = firstSound(given, () => withEarlierRun(random, given))
  if (given.agents === 3 && given.plan.barrier !== undefined && random.chance(0.8)) {
    given = firstSound(given, () => withLoss(random, given))
  }
  if (random.chance(0.6)) given = withForeignObjects(given)
  if (random.chance(0.6)) given = withoutDeclaration(given)
  if (random.chance(0.4)) given = withTwins(given)
  return withCommands(new Prng(seed + COMMAND_SEEDS), given)
}

/** Stages with `before` are armed late, and list again. No process submits these plans, so an agent that isn't lost runs the commands. */
function withCommands(random: Prng, given: Case): Case {
  if (!random.chance(0.15)) return given

  const agents = agentsOf(given).filter((agent) => agent !== given.loss?.agent)
  const stages = given.plan.stages.map((stage) =>
    random.chance(0.5) ? { ...stage, before: [{ command: 'true', on: random.pick(agents) }] } : stage,
  )
  return { ...given, plan: { ...given.plan, stages } }
}

/** The agents' markers must show that their mounts lead to one storage. */
function withoutDeclaration(given: Case): Case {
  const { site, plan } = given
  if (site !== 'folder with a mount on each host') return given

  const { shared_filesystem: _, ...distributed } = plan.distributed
  const needsValidation = plan.stages[0]?.type !== 'validation' && plan.stages.length < STAGES_MAX
  const checked = needsValidation ? withStage(given, { name: 'validation-0', type: 'validation' }, 0) : given
  return hasMarkers(checked.plan) ? { ...checked, plan: { ...checked.plan, distributed } } : given
}

function firstSound(fallback: Case, draw: () => Case): Case {
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const drawn = draw()
    if (isSound(drawn)) return drawn
  }
  return fallback
}

function withStage(given: Case, stage: Stage, at = given.plan.stages.length): Case {
  return { ...given, plan: { ...given.plan, stages: given.plan.stages.toSpliced(at, 0, stage) } }
}

type StageKind = 'load' | 'validation' | 'prepare' | 'cleanup' | 'custom'

function withStages(random: Prng, empty: Case): Case {
  const kinds: StageKind[] = random.chance(0.25) ? ['validation'] : []
  kinds.push(empty.plan.prepare !== undefined || random.chance(0.65) ? 'prepare' : 'load')

  const length = random.int(3, STAGES_MAX)
  while (kinds.length < length - 1) {
    if (kinds.at(-1) === 'cleanup' && random.chance(0.7)) kinds.push('prepare')
    else
      kinds.push(
        random.weighted<StageKind>([
          ['load', 28],
          ['prepare', 6],
          ['cleanup', 4],
          ['custom', 1],
        ]),
      )
  }
  kinds.push(random.chance(0.75) ? 'cleanup' : 'load')

  let given = empty
  for (const kind of kinds) given = firstSound(given, () => withStage(given, drawStage(random, given, kind)))
  return given
}

function drawStage(random: Prng, given: Case, kind: StageKind): Stage {
  const { stages, prepare } = given.plan
  const name = `${kind}-${stages.length + 1}`
  if (kind === 'load') return drawLoad(random, given, name)
  if (kind === 'validation') return { name, type: kind }
  if (kind === 'custom') return { name, type: kind, command: 'true' }

  const stage: Stage = { name, type: kind, ...(random.chance(0.15) && { concurrency: random.int(1, 5) }) }
  if (isBucket(given.site) && random.chance(0.03)) stage.threads = 2
  if (kind === 'cleanup') return { ...stage, ...(random.chance(0.2) && { remove_folders: true }) }

  const isFirst = !stages.some(({ type }) => type === 'prepare')
  return prepare !== undefined && (isFirst || random.chance(0.3)) ? stage : { ...stage, ...drawPrepare(random, given) }
}

function drawListed(random: Prng): Existing {
  const nameOf = (number: number): string => `${LISTED_FOLDER}${number % 5 === 4 ? 'deep/' : ''}item-${number}.bin`
  return { kind: 'listed', names: Array.from({ length: random.int(15, 80) }, (_, at) => nameOf(at)), size: 8192 }
}

function withLoss(random: Prng, given: Case): Case {
  const running = given.plan.stages.filter(({ type }) => type !== 'prepare' || given.plan.skip === undefined)
  const loss: Loss = {
    agent: random.pick(agentsOf(given)),
    stage: random.pick(running.filter(({ type }) => type !== 'validation')).name,
    moment: random.pick(['before its work', 'during its work', 'after its work'] as const),
  }
  if (random.chance(0.7)) return { ...given, loss }

  const barrier = { ...given.plan.barrier, rejoin: '1m' }
  return { ...given, plan: { ...given.plan, barrier }, loss: { ...loss, comesBack: true } }
}

/** Tries a stage that reads prepared objects before their prepare, after a cleanup, or after an epoch has deleted them. */
function withImpossibleStage(random: Prng, given: Case): Case {
  const path = random.pick(['data/*', 'more/*', 'tree/*'])
  const stages = given.plan.stages.slice(0, STAGES_MAX - 2)
  const at = random.int(0, stages.length)
  // A command may create any object.
  if (stages.slice(0, at).some(({ type }) => type === 'custom')) return given
  // An epoch with a time limit may leave objects, so no plan is refused for what it deletes.
  const limited = stages.slice(0, at).filter((stage) => stage.epochs !== undefined && stage.max_duration !== undefined)
  if (limited.some(({ workload }) => workload?.some(({ op }) => op.includes('delete')))) return given

  const reads: Stage = { name: 'impossible', type: 'hybrid', expected_tasks: 5, workload: [{ op: 'get', path }] }
  const deletes: Stage = { name: 'delete-all', type: 'execute', epochs: 1, workload: [{ op: 'delete', path }] }

  stages.splice(at, 0, ...(random.chance(0.25) ? [deletes, reads] : [reads]))
  return { ...given, plan: { ...given.plan, stages }, impossibleStage: reads.name }
}

/** An earlier run has left the objects of the first prepare. This run checks them, trusts them, or skips the stage. */
function withEarlierRun(random: Prng, original: Case): Case {
  const given = structuredClone(original)
  const { plan, site } = given
  const [first, ...later] = plan.stages.filter(({ type }) => type === 'prepare')
  if (first === undefined || site === 'bucket behind each endpoint' || site === 'bucket on each host') return original
  if (site === 'folder on each host' && isIsolated(plan)) return original
  if (plan.stages.slice(0, plan.stages.indexOf(first)).some(({ type }) => type !== 'validation')) return original
  if (plan.stages.flatMap(entriesWithSizeSteps).length > 0) return original

  const prepare = prepareOf(plan, first)
  const owners = isIsolated(plan) ? agentsOf(given) : [undefined]
  prepare.ensure_objects = (prepare.ensure_objects ?? []).map(({ base_uri, count }) => ({
    base_uri,
    count,
    size: 8192,
    fill: 'zero',
  }))
  const names = prepare.ensure_objects.flatMap((set) => owners.flatMap((agent) => namesOf(set, prepare, agent)))
  given.existing.push({ kind: 'prepared', names, size: 8192 })

  if (later.length === 0 && random.chance(0.6)) plan.skip = ['prepare']
  else if (later.every((stage) => prepareOf(plan, stage) !== prepare) && random.chance(0.6))
    prepare.skip_verification = true
  return given
}

/** Only in folders in which no path of the plan means them. */
function withForeignObjects(original: Case): Case {
  const entries = original.plan.stages.flatMap(({ workload = [] }) => workload.filter(needsObjects))
  const used = entries.map(({ path }) => topFolderOf(path))

  let given = original
  for (const folder of ['', 'data/', 'data-2/', 'more/', 'tree/', 'new/']) {
    const foreign: Existing = { kind: 'foreign', names: FOREIGN_NAMES.map((name) => folder + name), size: 100 }
    const changed = { ...given, existing: [...given.existing, foreign] }
    if (!used.includes(folder) || isSound(changed)) given = changed
  }
  return given
}
