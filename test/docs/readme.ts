/** The README as somebody follows it: its plans, and the commands of its shell blocks. */

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { pacelineArguments, root, shellLines } from './pages.ts'

const page = readFileSync(path.join(root, 'README.md'), 'utf8')

/** The plan that it saves under this name, with another folder in place of /mnt/bench, and much less work. */
export function readmePlan(folder: string, name: 'plan.yaml' | 'failover.yaml' = 'plan.yaml'): string {
  const [, plan = ''] = /```yaml\n([\s\S]*?)```/.exec(page.slice(page.indexOf(`as \`${name}\``))) ?? []
  return plan
    .replace('/mnt/bench', folder)
    .replace('180s', '3s')
    .replace('60s', '1s')
    .replace('count: 1000', 'count: 20')
}

/** The command that lets the shell find `paceline`. */
export const readmePath = shellLines('README.md').find((line) => line.startsWith('export PATH='))

/** The lines with a prompt, which says on which machine they are typed. They run in test/hosts. */
export const readmeNodeLines = [...page.matchAll(/^(laptop|each-host)\$ +(.*)$/gm)].map(([, who = '', line = '']) => ({
  who,
  line,
}))

/** `--hosts` runs in test/hosts, the others in test/clusters. */
const LAUNCHERS = ['--hosts', '--slurm', '--kubernetes'] as const

/** The arguments of the command that starts the hosts in this way. */
export function readmeArguments(launcher: (typeof LAUNCHERS)[number]): string[] {
  const found = shellLines('README.md')
    .map(pacelineArguments)
    .filter((args) => args?.includes(launcher))
  const [args] = found
  if (args === undefined || found.length > 1) throw new Error(`The README must have one command with ${launcher}`)
  return args
}

/** All other commands. They need only this machine. */
export const readmeLocalLines = shellLines('README.md').filter(
  (line) => !LAUNCHERS.some((flag) => line.includes(flag)) && !readmeNodeLines.some((typed) => typed.line === line),
)
