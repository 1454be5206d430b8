/**
 * The least that some work costs in Node: a loop of blocking calls, which measures no latency and handles no error.
 *
 * Arguments: WORK FOLDER COUNT BYTES. Prints a `Figure` as JSON. Making the files or folders that the work needs isn't measured.
 */

import { hash, randomBytes } from 'node:crypto'
import * as fs from 'node:fs'
import path from 'node:path'
import process from 'node:process'
import type { Figure } from './row.ts'

const [name = '', folder = '', ...numbers] = process.argv.slice(2)
const [count = 0, bytes = 0] = numbers.map(Number)
const data = randomBytes(bytes)

type Step = (file: string) => unknown

const put: Step = (file) => fs.writeFileSync(file, data)
const mkdir: Step = (file) => fs.mkdirSync(file)
const rmdir: Step = (file) => fs.rmdirSync(file)

function get(file: string): void {
  const fd = fs.openSync(file, 'r')
  fs.readSync(fd, data)
  fs.closeSync(fd)
}

/** Each step is done for all names before the next one begins. */
const WORKS = {
  put: { steps: [put] },
  get: { before: put, steps: [get] },
  stat: { before: put, steps: [(file) => fs.statSync(file)] },
  list: { before: put, steps: [() => fs.readdirSync(folder)] },
  delete: { before: put, steps: [(file) => fs.unlinkSync(file)] },
  rename: { before: put, steps: [(file) => fs.renameSync(file, `${file}.new`)] },
  setattr: { before: put, steps: [(file) => fs.utimesSync(file, 1, 1)] },
  mkdir: { steps: [mkdir] },
  rmdir: { before: mkdir, steps: [rmdir] },
  'mkdir and rmdir': { steps: [mkdir, rmdir] },
  md5: { steps: [() => hash('md5', data)] },
  sha256: { steps: [() => hash('sha256', data)] },
} satisfies Record<string, { before?: Step; steps: Step[] }>

export type BareWork = keyof typeof WORKS

const { before, steps }: { before?: Step; steps: Step[] } = WORKS[name as BareWork]
const files = Array.from({ length: count }, (_, at) => path.join(folder, `file-${at}`))
if (before !== undefined) for (const file of files) before(file)

const [beganAt, cpuBefore] = [performance.now(), process.cpuUsage()]
for (const step of steps) for (const file of files) step(file)
const { user, system } = process.cpuUsage(cpuBefore)
const figure: Figure = { work: count, seconds: (performance.now() - beganAt) / 1000, cpuSeconds: (user + system) / 1e6 }
console.log(JSON.stringify(figure))
