/** The README and the guide as somebody follows them: their plans, and the commands of their shell blocks. */

import { guide, pacelineArguments, read, shellLines } from './pages.ts'

const MANY_HOSTS = 'docs/guide/many-hosts.md'
/** Their commands need no server. test/e2e/documented.test.ts and test/e2e/ci.test.ts run those of other pages. */
const LOCAL_PAGES = [
  'README.md',
  'docs/guide/getting-started.md#how-fast-is-my-storage',
  'docs/guide/results.md#',
  'docs/guide/results.md#watch-it-live-or-with-prometheus',
  'docs/guide/mesh.md#break-it-on-purpose',
  'docs/guide/sweeps.md',
  'docs/guide/failover.md',
]

/** The plan that a page saves under this name. */
export function savedPlan(name: string): string {
  const text = ['README.md', ...guide].map(read).find((page) => page.includes(`as \`${name}\``))
  const plan = text?.slice(text.indexOf(`as \`${name}\``)).match(/```yaml\n([\s\S]*?)```/)?.[1]
  if (plan === undefined) throw new Error(`No page saves a plan as ${name}`)
  return plan
}

/** That plan with another folder in place of /mnt/bench, and much less work. */
export function readmePlan(folder: string, name: 'plan.yaml' | 'load.yaml' | 'failover.yaml' = 'plan.yaml'): string {
  return savedPlan(name)
    .replace('/mnt/bench', folder)
    .replace(/\b(?:3s|10s|60s)\b/, '1s')
    .replace('180s', '3s')
    .replace(/count: \d+/, 'count: 20')
}

/** The command that lets the shell find `paceline`. */
export const readmePath = shellLines('README.md').find((line) => line.startsWith('export PATH='))

/** The lines with a prompt, which says on which machine they are typed. They run in test/hosts. */
export const readmeNodeLines = [...read(MANY_HOSTS).matchAll(/^(laptop|each-host)\$ +(.*)$/gm)].map(
  ([, who = '', line = '']) => ({ who, line }),
)

/** `--hosts` runs in test/hosts, the others in test/clusters. */
const LAUNCHERS = ['--hosts', '--slurm', '--kubernetes'] as const

/** The arguments of the command that runs a plan on hosts in this way. */
export function readmeArguments(launcher: (typeof LAUNCHERS)[number]): string[] {
  const found = shellLines(MANY_HOSTS)
    .map(pacelineArguments)
    .filter((args) => args?.[0] === 'run' && args.includes(launcher))
  const [args] = found
  if (args === undefined || found.length > 1)
    throw new Error(`${MANY_HOSTS} must have one "paceline run" with ${launcher}`)
  return args
}

/** The README's three nodes and their plan. These lines need one shell. */
export const readmeDemoLines = shellLines('README.md').filter((line) => line.includes('--run-id demo'))

/** The same for the five nodes of the guide. */
export const fiveNodesLines = shellLines('docs/guide/mesh.md#five-nodes-and-a-takeover')

/** The other commands that need only this machine, each once. */
export const readmeLocalLines = [...new Set(LOCAL_PAGES.flatMap(shellLines))].filter(
  (line) => !readmeDemoLines.includes(line) && !LAUNCHERS.some((flag) => line.includes(flag)),
)
