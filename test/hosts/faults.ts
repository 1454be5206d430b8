/** Plants a fault among three hosts and three gateways, and runs `paceline diagnose` on them. */

import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import type { Bottleneck, RunSummary } from '../../src/criteria/mod.ts'
import type { Gateways } from '../bucket/habits.ts'
import { startBucketOnHub } from '../bucket/process.ts'
import { cpuGroup, IS_V1 } from './cpu-group.ts'
import type { Host } from './netns.ts'
import { SshHosts } from './ssh-hosts.ts'

/** Of a request. With 4 lanes and 128 KiB, a healthy host moves about 80 Mbit/s. */
const MS = 50
const TENTH_MBIT = 8
const HUB = '10.77.0.254'

export interface Fault {
  readonly name: string
  /** In the form of `answerOf`. */
  readonly answer: readonly string[]
  readonly gateways?: Partial<Gateways>
  /** Called when the stage `at` starts; by default, the first measurement. It may return how to undo it. */
  readonly plant?: (set: SshHosts, h2: Host) => (() => void) | undefined
  readonly at?: string
}

const slowGateway = { ms: [MS, MS, 10 * MS] }

function slowInbound({ net }: SshHosts): undefined {
  const shape = `qdisc replace dev veth1 root tbf rate ${TENTH_MBIT}mbit burst 64kb latency 2s`
  execFileSync('tc', ['-n', net.hub.namespace, ...shape.split(' ')])
}

export const FAULTS: readonly Fault[] = [
  { name: 'none', answer: ['clients'] },
  { name: 'one-queue', answer: ['shared'], gateways: { slots: 4 } },
  { name: 'slow-gateway', answer: [`endpoint ${HUB}:9003`], gateways: slowGateway },
  { name: 'link-in', answer: ['link h2'], plant: slowInbound },
  { name: 'link-out', answer: ['link h2'], plant: ({ net }, h2) => void net.setRate(TENTH_MBIT, [h2]) },
  {
    name: 'loss',
    answer: ['link h2'],
    gateways: { ms: [20, 20, 20] },
    plant: ({ net }, h2) => void net.setLoss(0.05, [h2]),
  },
  { name: 'quota', answer: ['host h2'], gateways: { ms: [15, 15, 15] }, plant: limitCpu },
  { name: 'path', answer: [`path h1 ${HUB}:9003`], gateways: { path: { from: '10.77.0.1', to: 2, ms: 10 * MS } } },
  { name: 'link-and-gateway', answer: ['link h2', `endpoint ${HUB}:9003`], gateways: slowGateway, plant: slowInbound },
  {
    name: 'host-dies',
    answer: ['clients', 'unknown h2'],
    at: 'large-writes-alone-h1',
    plant: (set, h2) => void set.powerOff(h2),
  },
]

/** Moves the agent into a new control group below that of this process, with 4 % of a core. */
function limitCpu(set: SshHosts, host: Host): () => void {
  const group = cpuGroup(4000)
  for (const pid of set.processesOn(host)) {
    if (readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('\0--stop-on-eof\0')) group.add(pid)
  }
  return group.remove
}

/** "ip netns exec" hides the control groups, so agents couldn't see that no quota holds them back. */
function showCgroups({ namespace }: Host): void {
  const [server = ''] = execFileSync('ip', ['netns', 'pids', namespace], { encoding: 'utf8' }).split('\n')
  const kind = IS_V1 ? ['cgroup', '-o', 'cpu'] : ['cgroup2']
  execFileSync('nsenter', ['-t', server, '-m', 'mount', '-t', ...kind, 'cgroup', '/sys/fs/cgroup'])
}

/** "path h1 10.77.0.254:9003". */
export function answerOf({ cause, agents, endpoints }: Bottleneck): string {
  return [cause, ...agents, ...endpoints].join(' ')
}

export interface Diagnosed {
  readonly code: number | null
  readonly text: string
  readonly bottlenecks: readonly Bottleneck[]
}

/** `program`: the executable. `hosts`: those that take part. */
export async function diagnoseWith(
  fault: Fault,
  program: string,
  flags: readonly string[],
  hosts = 'h1,h2,h3',
): Promise<Diagnosed> {
  let undo: (() => void) | undefined
  try {
    await using set = await SshHosts.create(3)
    const { net, folder } = set
    net.hosts.forEach(showCgroups)
    const ports = [9001, 9002, 9003]
    await startBucketOnHub(net, { ports, habit: { is: 'gateways', ms: [MS, MS, MS], ...fault.gateways } })
    writeFileSync(
      path.join(folder, 'keys'),
      `AWS_ACCESS_KEY_ID=made\nAWS_SECRET_ACCESS_KEY=up\nAWS_EC2_METADATA_DISABLED=true\n`,
    )
    const targets = ports.map((port) => `s3://${HUB}:${port}/bucket`)
    const usual = `--hosts ${hosts} --env-file keys --endpoint http://${HUB}:9001 --block-size 128KiB --concurrency 4`
    const run = set.start(
      [program],
      ['diagnose', ...targets, ...usual.split(' '), '--set', 'check_puts=false', ...flags],
    )
    const plant = (): void => {
      if (!run.text().includes(`(${fault.at ?? 'large-reads-together'}): started`)) return
      run.child.stderr?.off('data', plant)
      undo = fault.plant?.(set, net.host(1))
    }
    run.child.stderr?.on('data', plant)
    const { code, text } = await run.ended
    const file = path.resolve(folder, /^results: (.+)$/m.exec(text)?.[1] ?? '', 'summary.json')
    const summary = existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as RunSummary) : null
    return { code, text, bottlenecks: summary?.bottlenecks ?? [] }
  } finally {
    undo?.()
  }
}
