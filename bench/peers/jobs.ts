/** The jobs for files on the guide's page "From other tools", with smaller amounts. */

import { readFileSync } from 'node:fs'

const PAGE = new URL('../../docs/guide/other-tools.md', import.meta.url)
const PLANS = new URL('../../examples/other-tools/', import.meta.url)
/** Of each job on the page. */
export const LANES = 4
const FOLDER_ON_PAGE = '/mnt/bench'

export interface Phase {
  /** The stage of the plan. */
  readonly stage: string
  /** Finds the operations per second in the tool's output. */
  readonly rate: RegExp
  /** The last request of each operation. */
  readonly endsWith: string
  /** Which of the tool's commands has the phase. Default: the first. */
  readonly command?: number
}

export interface Job {
  /** Its heading on the page. In lower case and with dashes, it names the file of its plan. */
  readonly title: string
  readonly programs: readonly string[]
  /** Each phase has one operation for each name. Otherwise its operations are blocks. */
  readonly isOnNames: boolean
  /** The files and folders that the tool's operations work on. */
  readonly items: RegExp
  readonly phases: readonly Phase[]
  /** Texts of the page or the plan, each with the smaller one that replaces it. `names`: for each lane. */
  smaller(names: number): Readonly<Record<string, string>>
}

/** The column LAST DONE. */
const elbencho = (phase: string, row: string): RegExp => new RegExp(`^${phase} [^]*?${row} *: +\\d+ +(\\d+)`, 'im')
/** The column IOPS. It leaves out the creation of the files, as the plans do. */
const ior = (phase: string): RegExp => new RegExp(`^${phase} +[\\d.]+ +(\\S+)`, 'm')
/** The column Mean. */
const mdtest = (stage: string): RegExp => new RegExp(`^ +${stage.replace('-', ' ')}[ :]+\\S+ +\\S+ +(\\S+)`, 'im')

/** A block takes one request and a name up to three, so a lane gets more blocks than names. Each block has 4 KiB. */
const blocksFor = (names: number): number => 4 * names
const kibFor = (names: number): number => 4 * blocksFor(names)

const IOR = {
  programs: ['mpirun', 'ior'],
  isOnNames: false,
  items: /ior[.\d]*$/,
  phases: ['write', 'read'].map((stage) => ({ stage, rate: ior(stage), endsWith: stage })),
}
const IOR_BLOCKS = { '-t 1m': '-t 4k', 'block_size: 1MiB': 'block_size: 4KiB' }

export const JOBS: readonly Job[] = [
  {
    title: 'elbencho with large files',
    programs: ['elbencho'],
    isOnNames: false,
    items: /file\d$/,
    phases: [
      { stage: 'write', rate: elbencho('WRITE', 'IOPS'), endsWith: 'write' },
      { stage: 'read', rate: elbencho('READ', 'IOPS'), endsWith: 'read' },
      { stage: 'random-read', rate: elbencho('READ', 'IOPS'), endsWith: 'read', command: 1 },
    ],
    smaller: (names) => ({
      '-b 4m -s 1g': `-b 4k -s ${kibFor(names)}k`,
      'block_size: 4MiB': 'block_size: 4KiB',
      'size: 1GiB': `size: ${kibFor(names)}KiB`,
      // Each lane first opens each file, which takes it eight requests.
      '--timelimit 20': '--timelimit 10',
      'duration: 20s': 'duration: 10s',
      // With more, the CPU time of the reference storage would be the limit.
      '--iodepth 16': '--iodepth 4',
      'concurrency: 64': 'concurrency: 16',
    }),
  },
  {
    title: 'elbencho with many files',
    programs: ['elbencho'],
    isOnNames: true,
    items: /f\d+$/,
    phases: [
      { stage: 'write', rate: elbencho('WRITE', 'Files/s'), endsWith: 'write' },
      { stage: 'stat', rate: elbencho('STAT', 'Files/s'), endsWith: 'lookup' },
      { stage: 'read', rate: elbencho('READ', 'Files/s'), endsWith: 'read' },
      { stage: 'delete', rate: elbencho('RMFILES', 'Files/s'), endsWith: 'unlink' },
    ],
    smaller: (names) => ({ '-N 2500': `-N ${names}`, 'tasks: 10000': `tasks: ${LANES * names}` }),
  },
  {
    ...IOR,
    title: 'IOR with a file for each rank',
    smaller: (names) => ({ ...IOR_BLOCKS, '-b 1g': `-b ${kibFor(names)}k`, 'size: 1GiB': `size: ${kibFor(names)}KiB` }),
  },
  {
    ...IOR,
    title: 'IOR with one shared file',
    smaller: (names) => ({
      ...IOR_BLOCKS,
      '-b 1m -s 1024': `-b 4k -s ${blocksFor(names)}`,
      'size: 4GiB': `size: ${LANES * kibFor(names)}KiB`,
    }),
  },
  {
    ...IOR,
    title: 'IOR with a deadline',
    smaller: () => ({
      ...IOR_BLOCKS,
      '-b 100g -D 30': '-b 16m -D 5',
      'size: 100GiB': 'size: 16MiB',
      'duration: 30s': 'duration: 5s',
    }),
  },
  {
    title: 'mdtest with folders and files',
    programs: ['mpirun', 'mdtest'],
    isOnNames: true,
    items: /(dir|file)\.mdtest\./,
    phases: Object.entries({
      'directory-creation': 'mkdir',
      'directory-stat': 'lookup',
      'directory-rename': 'rename',
      'directory-removal': 'rmdir',
      'file-creation': 'create',
      'file-stat': 'lookup',
      'file-read': 'open',
      'file-removal': 'unlink',
    }).map(([stage, endsWith]) => ({ stage, rate: mdtest(stage), endsWith })),
    smaller: (names) => ({ '-n 2500': `-n ${names}`, 'tasks: 10000': `tasks: ${LANES * names}` }),
  },
]

/** The tool's commands as words, and the plan. Throws if either has changed, because the job would then run at its full size. */
export function textsOf(job: Job, names: number, folder: string): { commands: string[][]; plan: string } {
  const sections = readFileSync(PAGE, 'utf8').split(/^### /m)
  let section = sections.find((one) => one.startsWith(`${job.title}\n`)) ?? ''
  let plan = readFileSync(new URL(`${job.title.toLowerCase().replaceAll(' ', '-')}.yaml`, PLANS), 'utf8')
  for (const [text, smaller] of Object.entries(job.smaller(names))) {
    if (!section.includes(text) && !plan.includes(text))
      throw new Error(`"${job.title}" has no "${text}" in the guide or its plan. Update bench/peers/jobs.ts.`)
    section = section.replaceAll(text, smaller)
    plan = plan.replaceAll(text, smaller)
  }

  const inFolder = (text: string): string => text.replaceAll(FOLDER_ON_PAGE, () => folder)
  const [, lines = ''] = /```text\n(.*?)\n```/s.exec(section) ?? []
  const commands = lines.split('\n').map((line) => line.replaceAll('"', '').split(' ').map(inFolder))
  return { commands, plan: inFolder(plan) }
}
