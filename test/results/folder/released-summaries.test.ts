/**
 * The summaries of the sample folders are byte for byte those of release fee0bd6, in the same order of keys, except
 * for the checks, the causes, the timeline, the loads, the classes and single texts of errors, and the lists of slow agents that they get, and two wordings.
 * The digests (SHA-256) were made with that release. To see a difference,
 * rebuild a sample in a checkout of each version, and compare the two files.
 */

import { createHash } from 'node:crypto'
import { cp, readFile, rm } from 'node:fs/promises'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { readSummary } from '../../../src/cli/mod.ts'
import { verdictOf } from '../../../src/criteria/mod.ts'
import { rebuildResults } from '../../../src/results/mod.ts'
import { tempFolder } from '../../io/helpers.ts'

const samples = fileURLToPath(new URL('../../released/formats/', import.meta.url))

const ADDED =
  /,\s*"(slow|classes)": ?\[[^\]]*\]|,\s*"(onlyOn|error[123])": ?"[^"]*"|,\s*"timesItself": ?true|,\s*"load": ?\{[^}]*\}/g
const withoutTimeline = (key: string, value: unknown) =>
  ['disturbances', 'windows', 'causes'].includes(key) ? undefined : value
const TIMELINE = /,\n( +)"(disturbances|windows|causes)": (\[\]|\[\n.*?\n\1\])/gs

const SCRIPT = String.raw`echo "{\"op\":\"sync\",\"count\":3,\"latency_ns\":{\"90000\":3}}" > "$PACELINE_RESULTS"`

/** Formats 1 and 2 have no descriptions, so they get today's. The release said "get 100%", sizes in bytes, and whole commands. */
function inReleasedWords(description: string): string {
  if (description === 'sh') return JSON.stringify(`sh -c '${SCRIPT}'`).slice(1, -1)

  const inBytes = (_: string, count: string, unit: string) =>
    ` of ${(Number(count) * 1024 ** (unit === 'K' ? 1 : 2)).toLocaleString('en')} bytes`
  return description.replace(/ of (\d+) ([KM])iB/g, inBytes).replace(/^(get|put|read|write)(?=,| of )/, '$1 100%')
}

/** Today's format has the worst `max` and `errors` of several runs. The release had the median of the sample's two. */
function withMedians(text: string): string {
  const worst = /"value": ([\d.]+)(,\s*"unit": "[^"]*"),\s*"worstIn": "[^"]*"(,\s*"lowest": ([\d.]+),\s*"highest": \1)/g
  return text.replace(worst, (_, highest, unit, range, lowest) => `"value": ${(+lowest + +highest) / 2}${unit}${range}`)
}

function digestOf(text: string): string {
  const released = text.replace(/(?<="description": ?")[^"]*/g, inReleasedWords)
  return createHash('sha256').update(released).digest('hex')
}

it.each([
  {
    name: '1/quickstart',
    read: '624f0761f3ee405e876b86aaf219454a80ccd8a46131af571e922a56da8da130',
    rebuilt: '8d91ef58aaa4f04aa3e516c4961f36b2b350d85a4851aaa37e5c92821c0d0328',
  },
  {
    name: '1/majority',
    // Not that of the release, which called the stages after the loss of agent-3 complete.
    read: 'e8c056b989a93c8e512c6c15a5ae3ef4e0b9de48459b860e5c2c41cf3c13578b',
    rebuilt: '61a57a85cc83336bca94564d5236fffeca2d4e636a5116ea8d0addfe7f00c6f0',
  },
  {
    name: '2/mixed',
    read: 'c27ec8940df6139cff4c1586c2beb6e9f4bbd482f53f37588c0af34f47e06ccf',
    rebuilt: '16e8e8965553cacbd70e2ef5f046cadc408dcd184ef26ae6f86b222e78894933',
  },
  {
    name: '3/answers',
    read: 'd96b78371d9b31de01f16b394c686206635d5fb80ec7193742cb8b0aa6781776',
    rebuilt: 'bfec3513722cb10db814e1ee92e349dda66e6861320f32f947b3d2a3bcd29f17',
  },
])('the sample $name has the released summary, read or rebuilt', async ({ name, read, rebuilt }) => {
  // Without its summary, a folder's name gives the ID of the run.
  const dir = path.join(tempFolder(), path.basename(name))
  await cp(path.join(samples, name), dir, { recursive: true })
  const { checks, ...released } = await readSummary(dir)
  expect(digestOf(JSON.stringify(released, withoutTimeline).replace(ADDED, ''))).toBe(read)
  expect(verdictOf(checks)).toBe(released.verdict)
  const file = path.join(dir, 'summary.json')
  await rm(file)
  await rebuildResults(dir)
  // An old folder that is written again has format 5, because it wasn't measured by later rules.
  const text = (await readFile(file, 'utf8')).replace('"format": 5,', '"format": 3,').replace(ADDED, '')
  expect(
    digestOf(
      withMedians(text)
        .replace(TIMELINE, '')
        .replace(/,\n {2}"checks": \[\n.*?\n {2}\]/s, ''),
    ),
  ).toBe(rebuilt)
})
