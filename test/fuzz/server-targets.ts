/** The texts that servers send for `--servers`, and the file that keeps their rows. */

import { shellReplyIn } from '../../src/cli/launch/servers/shell-reply.ts'
import { checkedSample, parseServerLine, serverLine } from '../../src/results/folder/servers/records.ts'
import { printable } from '../../src/shared/width.ts'
import { exporterReadingIn } from '../../src/work/machines/exporter.ts'
import { figuresOf } from '../../src/work/machines/figures.ts'
import { type MachineReading, sampleBetween } from '../../src/work/machines/reading.ts'
import { countedOnce } from '../../src/work/machines/stacks.ts'
import { exporterText, shellText } from '../cli/launch/servers/texts.ts'
import type { Prng } from '../sim/prng.ts'
import { mutateText } from './mutate.ts'

export interface TextTarget {
  readonly name: string
  make(prng: Prng): string[]
  /** Throws if the decoder misbehaves. */
  take(texts: string[]): void
}

/** Two damaged replies must give no row, or one that the file takes, whose figures are numbers and whose names are safe to print. */
function replies(
  name: string,
  textAt: (seconds: number) => string,
  read: (text: string) => MachineReading,
): TextTarget {
  return {
    name,
    make: (prng) => {
      const [first, second] = [textAt(100), textAt(101)]
      const damaged = mutateText([second], prng)
      return [prng.pick([first, damaged, mutateText([first], prng)]), damaged]
    },
    take: ([first = '', second = '']) => {
      const between = sampleBetween({ ...read(first), atSeconds: 0 }, { ...read(second), atSeconds: 1 })
      const sample = between && checkedSample(between)
      if (sample === null) return

      if (parseServerLine(serverLine({ type: 'row', name, endedAt: 1, sample })) === null)
        throw new Error('the row is lost')
      for (const [figure, { value, device = '' }] of Object.entries(figuresOf(sample))) {
        if (!(value >= 0 && Number.isFinite(value))) throw new Error(`${figure} is ${value}`)
        if (printable(device) !== device) throw new Error(`${figure} has a name with hidden characters`)
      }
    },
  }
}

const LINES = [
  '{"type":"servers","at":1,"names":["a","b"]}',
  '{"type":"clock","at":1,"agent":"c1","offsetMs":-3,"errorMs":2}',
  '{"type":"gap","name":"a","from":1,"until":2,"reason":"it restarted"}',
  '{"type":"row","name":"a","endedAt":9,"sample":{"seconds":1,"cpu":{"cores":2,"busySeconds":1,"busiestCore":0.5},"links":[{"name":"e","receivedBytes":1,"sentBytes":2,"speed":3}]}}',
]

export const serverTargets: readonly TextTarget[] = [
  replies('exporter', exporterText, (text) => {
    const reading = exporterReadingIn(text)
    return countedOnce({ ...reading, atSeconds: 0 }, reading.facts)
  }),
  replies('shell', shellText, (text) => ({ ...shellReplyIn(text, undefined), atSeconds: 0 })),
  {
    name: 'servers',
    make: (prng) => [mutateText(LINES, prng)],
    take: ([line = '']) => {
      const record = parseServerLine(line)
      if (record !== null && parseServerLine(serverLine(record)) === null) throw new Error('a record is not read again')
    },
  },
]
