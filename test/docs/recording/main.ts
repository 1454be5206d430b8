/**
 * npm run lab -- outputs [--only NAME,...] [--saved]
 *
 * Makes the runs that the README and the guide show, and puts their outputs and pictures into the pages. It needs an idle machine,
 * root, and the programs that .ci/run installs. Whole outputs stay in artifacts/outputs; `--saved` only cuts the excerpts again.
 */

import console from 'node:console'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import process from 'node:process'
import { parseArgs } from 'node:util'
import { guide, read, root } from '../pages.ts'
import { Demo } from './demo.ts'
import { excerptOf, withExcerpt } from './excerpts.ts'
import { RECORDINGS, type Recording } from './recordings.ts'

const OUTPUTS = path.join(root, 'artifacts/outputs')

// GitHub shows 120 characters of a block without scrolling.
process.env.COLUMNS = '120'

const { values } = parseArgs({ options: { only: { type: 'string' }, saved: { type: 'boolean' } } })
mkdirSync(OUTPUTS, { recursive: true })

for (const name of values.only?.split(',') ?? Object.keys(RECORDINGS)) {
  try {
    await record(name)
    console.log(`${name}: recorded`)
  } catch (error) {
    console.error(`${name}: ${String(error)}`)
    process.exitCode = 1
  }
}

async function record(name: string): Promise<void> {
  const recording: Recording | undefined = RECORDINGS[name]
  if (recording === undefined)
    throw new Error(`There is no such recording. Choose from ${Object.keys(RECORDINGS).join(', ')}`)

  const file = path.join(OUTPUTS, `${name}.txt`)
  if (!values.saved) {
    await using demo = new Demo()
    writeFileSync(file, await recording.run(demo))
  }

  const output = readFileSync(file, 'utf8')
  if (!recording.shows.test(output))
    throw new Error(`${file} lacks ${recording.shows}. Repeat the run on an idle machine`)

  const excerpt = excerptOf(output, recording.paragraphs)
  for (const page of ['README.md', ...guide])
    writeFileSync(path.join(root, page), withExcerpt(read(page), name, excerpt))
}
