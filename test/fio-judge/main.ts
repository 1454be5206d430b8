/** Judges generated or typed lines of fio; see README.md. */

import console from 'node:console'
import { parseArgs } from 'node:util'
import { judge } from './judge.ts'
import { LAYERS, Storage, whyNoJudge } from './storage.ts'

const USAGE = `Flags: [--on ${LAYERS.join('|')}] [--no-ring] [--seeds 1-10,17 | --fio='--name=...' [--ours 'load ...' [--stage NAME]]]`

const { values } = parseArgs({
  options: {
    on: { type: 'string', default: 'fuse' },
    'no-ring': { type: 'boolean', default: false },
    seeds: { type: 'string', default: '1-10' },
    fio: { type: 'string' },
    ours: { type: 'string' },
    stage: { type: 'string' },
  },
})

function seedsIn(range: string): number[] {
  const [first = 0, last = first] = range.split('-').map(Number)
  return Array.from({ length: last - first + 1 }, (_, at) => first + at)
}

const layer = LAYERS.find((one) => one === values.on)
const lines = values.fio === undefined ? values.seeds.split(',').flatMap(seedsIn) : [values.fio]
const lack = whyNoJudge()
if (layer === undefined || lines.length === 0 || lack !== null) {
  console.error(lack ?? USAGE)
  process.exit(2)
}

// The mounts and the loop device must also go after Ctrl-C.
const interruption = new AbortController()
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => interruption.abort())

const storage = await Storage.start(layer)
let agreeing = 0
try {
  for (const line of lines) {
    if (interruption.signal.aborted) break

    const trial = { line, deniesRing: values['no-ring'], ours: values.ours, stage: values.stage }
    const { differences, text } = await judge(storage, trial).catch((error: unknown) => ({
      differences: [error],
      text: `! ${error}`,
    }))
    if (differences.length === 0) agreeing++

    const name = typeof line === 'number' ? `seed ${line}` : 'the line'
    console.log(`${name} on ${layer} ${differences.length === 0 ? 'agrees' : 'DIFFERS'}\n${text.replace(/^/gm, '  ')}`)
  }
} finally {
  await storage.stop()
}

console.log(`${agreeing} of ${lines.length} lines agree with fio`)
process.exitCode = agreeing === lines.length ? 0 : 1
