/**
 * The nodes of a Slurm job as hosts. Each script is a job step. The job is one of these:
 *
 * - the user's own, in which this command runs (SLURM_JOB_ID). It is never ended here.
 * - a new one, which `acquire` gets with salloc, and `release` gives back.
 * - that of an earlier command, which `find` looks up for `--attach`. `release` only ends it if Paceline has asked for it.
 */

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { TimeNeeded } from '../../../plan/mod.ts'
import { PacelineError } from '../../../shared/errors.ts'
import { plural } from '../../../shared/format.ts'
import { atMost } from '../../../shared/system/at-most.ts'
import { describeFailure } from '../../../shared/system/failure.ts'
import { say } from '../../terminal/say.ts'
import type { Host, Script } from '../remote/host.ts'
import { type HostFlags, type Launcher, runClient, type Site } from '../remote/launcher.ts'
import { ask, askAboutJob, askNodesUp, askWhyEnded, FORGOTTEN } from './ask.ts'
import { hasEnded, type Job } from './job.ts'
import { SlurmNode, STATE_ON } from './slurm-node.ts'
import { minutesToAsk, timeNotice } from './time-limit.ts'

/** Time for salloc to give its job back. */
const RELEASE_MS = 5000
/** By then the scheduler has looked at a new job. */
const QUEUED_MS = 10_000
/** Three times as long as Slurm waits for a silent node by default. */
const NODE_DOWN_MS = 900_000

/**
 * Runs under salloc on this machine, so the job has no batch node that could die, and can't be requeued. A line of input ends it.
 * If this command ends without one, it keeps the job until no step named `$1` has run for 10 s.
 */
const HOLD_JOB = `
echo "granted $SLURM_JOB_ID"
exec > /dev/null 2>&1
read -r _ && exit 0
unset $(env | grep -o '^SQUEUE_[A-Z_0-9]*')
idle=0
while [ $idle -lt 2 ]; do
  sleep 5
  steps=$(squeue -h -a -s -j "$SLURM_JOB_ID" -o %j) || { squeue -h -o %i -j "$SLURM_JOB_ID" 2>&1 | grep -q '${FORGOTTEN}' && exit; continue; }
  if echo "$steps" | grep -qxF "$1"; then idle=0; else idle=$((idle + 1)); fi
done
`

/** Runs a local program until it ends or standard input closes, so that it doesn't outlive this process. */
const WHILE_INPUT_IS_OPEN = `
exec 3<&0
"$@" < /dev/null 3<&- &
program=$!
{ cat <&3; kill $program; } > /dev/null 2>&1 &
exec 3<&-
wait $program
`

/**
 * `$1`: job, `$2`: its batch node. With `--no-kill`, Slurm keeps a job whose batch script has died with its node until the time
 * limit. This ends the job once Slurm has taken that node from it.
 */
const END_ORPHAN = `
${STATE_ON}
unset $(env | grep -o '^SQUEUE_[A-Z_0-9]*')
while sleep 10; do
  state=$(state_on "$1" "$2") && [ -z "$state" ] && exec scancel "$1"
done > /dev/null 2>&1
`

export interface SlurmOptions {
  readonly runId: string
  /** Null: all nodes of the job that this command runs in, else `usualNodes`. */
  readonly nodes: number | null
  readonly usualNodes: number
  /** How long the plan takes with this number of nodes. */
  readonly time: (nodes: number) => TimeNeeded
  /** The job of an earlier command. */
  readonly job: string | null
  /** A cleanup takes fewer nodes if the others are down. */
  readonly isCleanup?: boolean
}

export class SlurmLauncher implements Launcher {
  readonly #options: SlurmOptions
  /** The job's ID. Null until a job is granted or found. */
  #job: string | null
  #nodes: Job['nodes'] = new Map()
  /** Holds the job that this command has asked for. Null in a job of the user. */
  #salloc: ChildProcess | null = null
  /** Runs `END_ORPHAN` on a second node of a batch job. */
  #orphanWatch: Script | null = null
  /** True after `find`: an earlier command has got the job. */
  #isAttached = false
  #isReleased = false

  constructor(options: SlurmOptions) {
    this.#options = options
    this.#job = options.job
  }

  get site(): Site {
    return { kind: 'slurm', job: this.#job }
  }

  /** Also the name of its steps, by which `find` knows the run in a job of the user. */
  get #jobName(): string {
    return `paceline-${this.#options.runId}`
  }

  async acquire(): Promise<readonly string[]> {
    const { nodes: wanted, usualNodes, time, isCleanup } = this.#options
    const { SLURM_JOB_ID } = process.env
    const nodesUp = isCleanup && !SLURM_JOB_ID ? await askNodesUp() : null
    const nodesToAsk = Math.min(wanted ?? usualNodes, nodesUp ?? Number.POSITIVE_INFINITY)
    this.#job = SLURM_JOB_ID || (await this.#allocate(nodesToAsk))

    const job = await this.#refreshJob()
    const nodes = [...this.#nodes.keys()]
    const nodesMin = isCleanup ? 1 : (wanted ?? 1)
    if (job === null || nodes.length < nodesMin) {
      const has =
        nodes.length === 0 ? 'is not running' : `has only ${nodes.length} of the ${wanted} nodes that you asked for`
      const text = `Slurm job ${this.#job} ${has}. Without SLURM_JOB_ID, Paceline asks for a new job`
      throw new PacelineError('SLURM_FAILED', text)
    }
    const notice = timeNotice(job, time(wanted ?? nodes.length))
    if (notice !== null) say(notice)

    const batchNode = await forbidRequeue(job)
    const otherNode = nodes.findLast((node) => node !== batchNode)
    if (batchNode !== null && otherNode !== undefined) {
      this.#orphanWatch = (await this.connect(otherNode)).start(END_ORPHAN, [job.id, batchNode])
    }
    return nodes.slice(0, wanted ?? undefined)
  }

  /** Asks Slurm for a new job, and returns its ID once it runs. */
  async #allocate(nodes: number): Promise<string> {
    // This only throws a clear error if salloc isn't installed.
    await runClient('salloc', ['--version'])
    const { SALLOC_TIMELIMIT, SALLOC_PARTITION = '' } = process.env
    const partitions = await ask('scontrol', '-a', '-o', 'show', 'partition').catch(() => '')
    const config = SALLOC_PARTITION.includes(',') ? await ask('scontrol', 'show', 'config').catch(() => '') : ''
    const minutes = SALLOC_TIMELIMIT
      ? null
      : minutesToAsk(this.#options.time(nodes), partitions, SALLOC_PARTITION, config)
    if (this.#isReleased) throw new PacelineError('SLURM_FAILED', 'The run was cancelled before it had a job')

    say(`Asking Slurm for ${plural(nodes, 'node')}${minutes === null ? '' : ` for ${plural(minutes, 'minute')}`}`)
    const flags = [`--job-name=${this.#jobName}`, `--nodes=${nodes}`, '--exclusive', '--mem=0', '--no-kill']
    if (minutes !== null) flags.push(`--time=${minutes}`)
    const salloc = spawn('salloc', [...flags, 'sh', '-c', HOLD_JOB, 'sh', this.#jobName], {
      stdio: 'pipe',
      detached: true,
    })
    this.#salloc = salloc

    // The user sees at once why the job waits. Other messages are kept, in case Slurm refuses it.
    const errors: string[] = []
    createInterface(salloc.stderr).on('line', (line) => {
      const queued = /job (\d+) queued/.exec(line)?.[1]
      if (queued !== undefined) setTimeout(() => void this.#tellWhyQueued(queued), QUEUED_MS).unref()
      if (this.#job === null && /queued|not available|not in available/.test(line)) say(line)
      else errors.push(line.replace(/^salloc: (error: )?/, ''))
    })
    return await new Promise<string>((resolve, reject) => {
      createInterface(salloc.stdout).on('line', (line) => {
        const job = /^granted (\d+)$/.exec(line)?.[1]
        if (job !== undefined) resolve(job)
      })
      salloc.once('close', () => {
        const advice = 'SALLOC_PARTITION, SALLOC_ACCOUNT and SALLOC_TIMELIMIT set the options of the job'
        reject(new PacelineError('SLURM_FAILED', `Slurm refused the job: ${errors.join('; ')}. ${advice}`))
      })
    })
  }

  /** Says why a job still waits. An account may allow less time than the partition, and then the job waits forever. */
  async #tellWhyQueued(id: string): Promise<void> {
    const job = this.#job === null ? await askAboutJob(id).catch(() => null) : null
    if (job?.state !== 'PENDING') return
    const advice = /TimeLimit|Wall/.test(job.reason) ? `. Set SALLOC_TIMELIMIT to less than ${job.limit}` : ''
    say(`Slurm job ${id} waits with the reason ${job.reason}${advice}`)
  }

  /** Asks Slurm about the job, and remembers its nodes. Null if the job has ended. */
  async #refreshJob(): Promise<Job | null> {
    const job = this.#job === null ? null : await askAboutJob(this.#job)
    if (job === null || hasEnded(job)) return null
    this.#job = job.id
    this.#nodes = job.nodes
    return job
  }

  async find(): Promise<readonly string[]> {
    this.#isAttached = true
    this.#job ??= (await this.#ownJobs())[0] ?? (await this.#jobWithSteps())
    await this.#refreshJob()
    // After the job's end, this machine may still see the peers' files in a shared home.
    return this.#nodes.size > 0 ? [...this.#nodes.keys()] : ['localhost']
  }

  async ofAllRuns(): Promise<Launcher[]> {
    const steps = await ask('squeue', '-h', '-a', '-s', '--me', '-o', '%i %j')
    const runIds = new Set(steps.match(/(?<= paceline-)\S+$/gm))
    return [...runIds].map((runId) => new SlurmLauncher({ ...this.#options, runId, job: null }))
  }

  /** Jobs that `acquire` has made for this run; never the user's own job. */
  async #ownJobs(): Promise<string[]> {
    return (await ask('squeue', '-h', '-a', '--me', '-o', '%i', `--name=${this.#jobName}`)).split('\n').filter(Boolean)
  }

  /** Returns the user's own job in which this run has steps. A step is written as `12.0`, as `12_3.0` in an array, and by some versions as `12+1.0` in a heterogeneous job. */
  async #jobWithSteps(): Promise<string | null> {
    const steps = (await ask('squeue', '-h', '-a', '-s', '--me', '-o', '%i %j')).split('\n')
    return steps.find((step) => step.endsWith(` ${this.#jobName}`))?.split(/[+.]/)[0] ?? null
  }

  async connect(target: string): Promise<Host> {
    // The name of a node is its address unless the site says otherwise.
    const shown = await ask('scontrol', '-o', 'show', 'node', target).catch(() => '')
    const address = /\bNodeAddr=(\S+)/.exec(shown)?.[1] ?? target
    const step = { job: this.#job, flags: this.#nodes.get(target) ?? [`--jobid=${this.#job}`], name: this.#jobName }
    return new SlurmNode(target, { ...step, address, mayRunHere: this.#isAttached })
  }

  async release(kept: readonly string[]): Promise<void> {
    // A peer that didn't answer may still work. The job of a detached run ends by itself after its last peer.
    if (this.#isAttached && kept.length > 0) return
    this.#isReleased = true
    this.#orphanWatch?.kill('SIGTERM')
    // salloc withdraws a request that is still waiting.
    if (this.#job === null) return void this.#salloc?.kill('SIGTERM')
    // Slurm records the job as completed if salloc ends it, but as cancelled after scancel.
    if (this.#salloc?.exitCode === null) {
      this.#salloc.stdin?.on('error', () => {}).end('\n')
      await atMost(RELEASE_MS, once(this.#salloc, 'exit'))
    }
    try {
      if ((await this.#ownJobs()).includes(this.#job)) await ask('scancel', this.#job)
    } catch (error) {
      // A job of the user is not ours to end.
      if (this.#salloc === null && !this.#isAttached) return
      const advice = `"scancel --me --name=${this.#jobName}" ends the job if Paceline asked for it`
      say(`warning: ${describeFailure(error).message}: ${advice}`)
    }
  }

  /** Returns no host, because the files of a node outlive its job. */
  async goneOf(): Promise<readonly string[]> {
    return []
  }

  async whyEnded(): Promise<string | null> {
    return this.#job === null ? null : await askWhyEnded(this.#job)
  }

  flagsFor(): HostFlags {
    return { slurm: true }
  }
}

/**
 * Switches off requeueing for a batch job: after a node has died, Slurm would run the job again, over its first output. Returns the node
 * that runs the batch script. Null for other jobs, if that script runs on none of the job's nodes, or, with a warning, if scontrol fails.
 */
export async function forbidRequeue({ id, nodes }: Job): Promise<string | null> {
  try {
    const shown = await ask('scontrol', '-o', 'show', 'job', id)
    if (!/\bBatchFlag=[1-9]/.test(shown)) return null
    if (
      /\bRequeue=1\b/.test(shown) &&
      (await runClient('scontrol', ['update', `JobId=${id}`, 'Requeue=0'])).code === 0
    ) {
      say(`Switched off requeueing for Slurm job ${id}`)
    }
    // Some clusters run batch scripts on a front end, which is none of the job's nodes.
    const batch = /\bBatchHost=(\S+)/.exec(shown)?.[1] ?? ''
    return nodes.has(batch) ? batch : null
  } catch {
    say(`warning: scontrol did not answer, so Slurm may requeue job ${id} if a node dies`)
    return null
  }
}

/**
 * Cancels a Slurm job whose batch script has died with its node `batch`, so that the job doesn't stay until its time limit. Resolves as
 * soon as that node answers, or once Slurm has given it up and the job is cancelled, or after 15 minutes. It is for a task of srun.
 */
export async function endIfOrphaned({ id, nodes }: Job, batch: string): Promise<void> {
  const words = ['-c', WHILE_INPUT_IS_OPEN, 'sh', 'sh', '-c', END_ORPHAN, 'sh', id, batch]
  const watcher = spawn('sh', words, { stdio: ['pipe', 'ignore', 'ignore'] })
  const step = { job: id, flags: nodes.get(batch) ?? [], name: 'paceline' }
  const probe = new SlurmNode(batch, { ...step, address: batch, mayRunHere: false }).run('exit 0')
  void probe.then(({ code }) => code === 0 && watcher.stdin.end())
  await atMost(NODE_DOWN_MS, once(watcher, 'exit'))
}
