/** The nodes of a Slurm job: the one that this command runs in, or a new one. Each script is a job step. */

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { atMost } from '../../shared/at-most.ts'
import { PacelineError } from '../../shared/errors.ts'
import { plural } from '../../shared/format.ts'
import { Host, multiaddrOf, WHILE_INPUT_IS_OPEN, whyFailed } from '../remote/host.ts'
import { readHostList } from '../remote/host-list.ts'
import { type HostFlags, type Launcher, runClient, type Site, say } from '../remote/launcher.ts'

const STEP_NAME = 'paceline'
/** Time for salloc to give its job back. */
const RELEASE_MS = 5000
/** Three times as long as Slurm waits for a silent node by default. */
const NODE_DOWN_MS = 900_000

/**
 * Runs under salloc on this machine, so the job has no batch node that could die, and can't be requeued. A line of input ends it.
 * If this command ends without one, it keeps the job until no step has run for 10 s.
 */
const HOLD_JOB = `
echo "granted $SLURM_JOB_ID"
exec > /dev/null 2>&1
read -r _ && exit 0
idle=0
while [ $idle -lt 2 ]; do
  sleep 5
  steps=$(squeue -h -s -j "$SLURM_JOB_ID" -o %j) || { squeue -h -o %i -j "$SLURM_JOB_ID" 2>&1 | grep -q Invalid && exit; continue; }
  if echo "$steps" | grep -qx ${STEP_NAME}; then idle=0; else idle=$((idle + 1)); fi
done
`

/**
 * `$1`: job, `$2`: its batch node. With `--no-kill`, Slurm keeps a job whose batch script has died with its node until the time
 * limit. This ends the job once Slurm has taken that node from it.
 */
const END_ORPHAN = `
while sleep 10; do
  nodes=$(squeue -h -t running -o %N -j "$1") || continue
  [ -n "$nodes" ] || exit
  names=$(scontrol show hostnames "$nodes") || continue
  echo "$names" | grep -qxF "$2" || exec scancel "$1"
done > /dev/null 2>&1
`

/**
 * `$1`: job, `$2`: node, others: the program. If the job has lost the node or has ended, the program runs on this machine instead,
 * where a shared home still has the node's files.
 */
const STEP_OR_HERE = `
job=$1 node=$2; shift 2
nodes=$(squeue -h -t running -o %N -j "$job" 2> /dev/null)
[ -n "$nodes" ] && scontrol show hostnames "$nodes" | grep -qxF "$node" || { export every_host=yes; exec "$@"; }
`
const STEP = `
exec srun --jobid="$job" --nodelist="$node" --nodes=1 --ntasks=1 --job-name=${STEP_NAME} --overlap --whole --cpu-bind=none \
  --no-kill --kill-on-bad-exit=0 --mpi=none --export=ALL --quiet "$@"
`

export interface SlurmOptions {
  readonly runId: string
  /** Null: all nodes of the job that this command runs in, else `usualNodes`. */
  readonly nodes: number | null
  readonly usualNodes: number
  /** The job of a detached run. */
  readonly job: string | null
}

export class SlurmLauncher implements Launcher {
  readonly isQueued = true
  readonly #options: SlurmOptions
  #job: string | null
  #salloc: ChildProcess | null = null
  #watcher: ChildProcess | null = null
  #isAttached = false

  constructor(options: SlurmOptions) {
    this.#options = options
    this.#job = options.job
  }

  get site(): Site {
    return { kind: 'slurm', job: this.#job }
  }

  get #jobName(): string {
    return `paceline-${this.#options.runId}`
  }

  async acquire(): Promise<readonly string[]> {
    const { nodes: wanted, usualNodes } = this.#options
    this.#job = process.env.SLURM_JOB_ID || (await this.#allocate(wanted ?? usualNodes))
    const nodes = await this.#nodes()
    if (nodes.length < (wanted ?? 1)) {
      const has =
        nodes.length === 0 ? 'is not running' : `has only ${nodes.length} of the ${wanted} nodes that you asked for`
      const text = `Slurm job ${this.#job} ${has}. Without SLURM_JOB_ID, Paceline asks for a new job`
      throw new PacelineError('SLURM_FAILED', text)
    }
    const batch = await forbidRequeue(this.#job)
    const other = nodes.findLast((node) => node !== batch)
    if (batch !== null && other !== undefined) {
      this.#watcher = (await this.connect(other)).start(END_ORPHAN, [this.#job, batch])
    }
    return nodes.slice(0, wanted ?? undefined)
  }

  async #allocate(nodes: number): Promise<string> {
    say(`Asking Slurm for ${plural(nodes, 'node')}`)
    await runClient('salloc', ['--version'])
    const flags = [`--job-name=${this.#jobName}`, `--nodes=${nodes}`, '--exclusive', '--mem=0', '--no-kill']
    const salloc = spawn('salloc', [...flags, 'sh', '-c', HOLD_JOB], { stdio: 'pipe', detached: true })
    this.#salloc = salloc
    const errors: string[] = []
    createInterface(salloc.stderr).on('line', (line) => {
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

  /** Empty if the job has ended. */
  async #nodes(): Promise<string[]> {
    if (this.#job === null) return []
    return readHostList(await ask('squeue', '-h', '-t', 'running,configuring', '-o', '%N', '-j', this.#job))
  }

  async find(): Promise<readonly string[]> {
    this.#isAttached = true
    this.#job ??= (await this.#ownJobs())[0] ?? null
    const nodes = await this.#nodes()
    return nodes.length > 0 ? nodes : ['localhost']
  }

  /** Jobs that `acquire` has made for this run; never the user's own job. */
  async #ownJobs(): Promise<string[]> {
    return (await ask('squeue', '-h', '--me', '-o', '%i', `--name=${this.#jobName}`)).split('\n').filter(Boolean)
  }

  async connect(target: string): Promise<Host> {
    const address = /\bNodeAddr=(\S+)/.exec(await ask('scontrol', '-o', 'show', 'node', target))?.[1] ?? target
    return new SlurmNode(target, { job: this.#job ?? '0', address, mayRunHere: this.#isAttached })
  }

  async release(): Promise<void> {
    this.#watcher?.kill('SIGTERM')
    // salloc withdraws a request that is still waiting.
    if (this.#job === null) return void this.#salloc?.kill('SIGTERM')
    // Slurm records the job as completed if salloc ends it, but as cancelled after scancel.
    if (this.#salloc?.exitCode === null) {
      this.#salloc.stdin?.on('error', () => {}).end('\n')
      await atMost(RELEASE_MS, once(this.#salloc, 'exit'))
    }
    if (!(await this.#ownJobs()).includes(this.#job)) return
    const cancelled = await runClient('scancel', [this.#job])
    if (cancelled.code === 0) return
    say(`warning: could not end the job: ${whyFailed(cancelled)}. Run "scancel ${this.#job}"`)
  }

  /** The files of a node outlive its job. */
  async goneOf(): Promise<readonly string[]> {
    return []
  }

  async whyEnded(): Promise<string | null> {
    return null
  }

  flagsFor(): HostFlags {
    return { slurm: true }
  }
}

async function ask(program: string, ...args: readonly string[]): Promise<string> {
  return (await runClient(program, args)).stdout.toString('utf8')
}

/** After a node has died, Slurm would run a batch job again, over its first output. Returns its batch node; null for other jobs. */
export async function forbidRequeue(job: string): Promise<string | null> {
  const shown = await ask('scontrol', '-o', 'show', 'job', job)
  if (!/\bBatchFlag=[1-9]/.test(shown)) return null
  if (
    /\bRequeue=1\b/.test(shown) &&
    (await runClient('scontrol', ['update', `JobId=${job}`, 'Requeue=0'])).code === 0
  ) {
    say(`Switched off requeueing for Slurm job ${job}`)
  }
  // Some clusters run batch scripts on a front end, which is none of the job's nodes.
  const batch = /\bBatchHost=(\S+)/.exec(shown)?.[1]
  return readHostList(/ NodeList=(\S+)/.exec(shown)?.[1] ?? '').find((node) => node === batch) ?? null
}

/** For a task of srun: resolves when the batch node answers, or ends the job when Slurm has given that node up. */
export async function endIfOrphaned(job: string, batch: string): Promise<void> {
  const words = ['-c', WHILE_INPUT_IS_OPEN, 'sh', 'sh', '-c', END_ORPHAN, 'sh', job, batch]
  const watcher = spawn('sh', words, { stdio: ['pipe', 'ignore', 'ignore'] })
  const probe = new SlurmNode(batch, { job, address: batch, mayRunHere: false }).run('exit 0')
  void probe.then(({ code }) => code === 0 && watcher.stdin.end())
  await atMost(NODE_DOWN_MS, once(watcher, 'exit'))
}

interface NodeOptions {
  readonly job: string
  /** A host name or an IP address. */
  readonly address: string
  /** Scripts only read and remove files, so they may run on this machine if the node is gone. */
  readonly mayRunHere: boolean
}

class SlurmNode extends Host {
  readonly #options: NodeOptions

  constructor(node: string, options: NodeOptions) {
    super(node)
    this.#options = options
  }

  protected spawn(words: readonly string[]): ChildProcess {
    const { job, mayRunHere } = this.#options
    const script = `${mayRunHere ? STEP_OR_HERE : 'job=$1 node=$2; shift 2'}${STEP}`
    // srun would take the task counts and output files of the surrounding job from these.
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !JOB_VARIABLE.test(name)))
    return spawn('sh', ['-c', script, 'srun', job, this.target, ...words], { stdio: 'pipe', detached: true, env })
  }

  /** A step never outlives its srun. */
  isDisconnect(): boolean {
    return false
  }

  async reach(port: number): Promise<string> {
    return multiaddrOf(this.#options.address, port)
  }
}

const JOB_VARIABLE = /^(SRUN_|SLURM_(?!CONF|CLUSTERS|JWT))/
