/** Stages that play copies of a log in a new folder. They create what the log expects to exist, and check and delete what it leaves. */

import { z } from 'zod'
import { loadFrom } from '../../../criteria/mod.ts'
import { formatCount } from '../../../shared/format.ts'
import { COPIES_MAX, type CopiesSpec, copiesFolder, PHASES } from '../../../work/kinds/replay/data.ts'
import type { CopiesStageWork } from '../../../work/kinds/replay/effects.ts'
import { OPS } from '../../../work/operations.ts'
import { commandTextSchema, count, text } from '../../language/schema-values.ts'
import { pathAround } from '../direct.ts'
import { expectOf, lanes, repeat, threads } from '../keys.ts'
import { type Reading, type Scene, type StagePart, stageKind } from '../kind.ts'
import { isStored, lanesOf, opIn, placesText, urisOf, workloadOf } from '../work.ts'
import { checkLogPath, paceText, replay } from './stage.ts'

const STEPS_MAX = 100
/** What the names of the iterations add to that of the stage. */
const ENDINGS = { create: '-setup', play: '', remove: '-check' }

export const replayCopies = stageKind({
  about:
    'Plays independent copies of a log in a new folder of the target. It creates what the log expects to exist, and then checks and deletes what the log has left; see replays.md.',
  keys: {
    log: text('the path of a log').describe(
      'A log of "paceline capture", or any log of operations that a replay stage takes. It must have the same path on every host.',
    ),
    copies: count(1, COPIES_MAX).prefault(1).describe('Number of copies, on all agents together.'),
    steps: z
      .strictObject({
        copies: z.array(commandTextSchema()).min(1).max(STEPS_MAX).describe('The numbers of copies to try.'),
      })
      .optional()
      .describe('Run a sweep. Its answer is the most copies that take at most 1.1 times as long as recorded.'),
    speed: replay.keys.speed,
    from: text()
      .optional()
      .describe(
        'The prefix in the log that the folder of each copy replaces. Default: the common folder of all logged objects.',
      ),
    put_size: replay.keys.put_size,
    concurrency: lanes.describe(
      'Lanes per agent. Default: enough for the rate of the log. A captured log has one for each thread of each copy.',
    ),
    threads,
    ...repeat,
    ...expectOf(OPS),
  },
  completion: 'tasks_done',
  waitsUntilArmed: true,
  ends: 'with the log, however long that takes',
  varies: ['copies'],
  // The folder of a step has the ID of its attempt.
  isUnrepeatable: true,
  read(written, at) {
    const { log, speed, from = null, put_size: putBytes, concurrency } = written
    checkLogPath(log, at)
    checkTargets(at)
    checkReachable(written.expect?.copies_above, written.steps?.copies ?? [written.copies], at)

    const partOf = (phase: CopiesSpec['phase']): StagePart<CopiesStageWork> => ({
      name: at.name + ENDINGS[phase],
      isSetup: phase !== 'play',
      isUneven: true,
      work: (on) => ({
        ...workloadOf(on, [], lanesOf(on, concurrency), written.threads),
        replayed: {
          ...{ phase, log, speed, from, ...placeOf(on) },
          count: Number(on.steps.copies ?? written.copies),
          hasLanes: concurrency !== undefined,
          ...(putBytes !== undefined && { putBytes }),
        },
      }),
    })
    const usual = ['took', 'ops', 'throughput', 'p99'] as const
    return { metrics: written.steps === undefined ? usual : ['copies', ...usual], parts: PHASES.map(partOf) }
  },
  describe({ replayed: { phase, count, log, speed } }) {
    const copies = count === 1 ? 'the log' : `${formatCount(count)} copies of the log`
    if (phase === 'create') return `creates what must exist for ${copies}`
    if (phase === 'remove') return `checks and deletes what is left of ${copies}`
    return `repeats ${count === 1 ? '' : `${formatCount(count)} copies of `}${log} ${paceText(speed)}`
  },
  load: ({ replayed: { count, speed } }) => loadFrom({ copies: count, speed: speed !== 1 && (speed ?? 'max') }),
  depths: () => [],
  needs: ({ replayed: { base, log } }) => ({ folders: [base], logs: [log] }),
  leaves: {
    what: 'The objects of the replay',
    appliesTo: ({ replayed: { phase, base } }) => phase === 'create' && isStored(base),
    places: ({ replayed }) => [replayed.base],
    folder: copiesFolder,
  },
  effects({ iterations }) {
    const specs = iterations.flat().map(({ work }) => work.replayed)
    const bases = specs.map(({ base }) => base).filter(isStored)
    const text = `The replay of ${specs[0]?.log} works in a new folder in ${placesText(bases)}, and deletes it afterwards.`
    return { sentences: bases.length === 0 ? [] : [text] }
  },
})

function placeOf({ place, plan }: Scene): Pick<CopiesSpec, 'base' | 'directUnit'> {
  const [base = ''] = urisOf([{ ...opIn('', 'put', 0), path: '' }], place)
  const around = pathAround(base, plan)
  return { base, ...(around !== undefined && { directUnit: around.unit }) }
}

/** Reports a limit that even the most copies can't meet. */
function checkReachable(above: unknown, counts: readonly (string | number)[], { source, keys }: Reading): void {
  const most = Math.max(...counts.map(Number))
  if (typeof above === 'number' && above >= most)
    source.problem([...keys, 'expect', 'copies_above'], `must be below ${most}, the most copies that are tried`)
}

function checkTargets({ source, plan, name, path }: Reading): void {
  const places = [plan, ...plan.agents]
  if (places.some(({ endpoints }) => endpoints !== null)) {
    source.problem(path, `: stage "${name}" can't spread a log over endpoints. Give each agent one target`)
  } else if (places.every(({ target }) => target === null)) {
    source.problem(path, `: stage "${name}" needs a target, such as /mnt/test or s3://bucket/test/`)
  }
}
