/** One node of a Slurm job as a host. Each script is a job step. */

import { type ChildProcess, spawn } from 'node:child_process'
import { Host, multiaddrOf } from '../remote/host.ts'
import { FORGOTTEN, plainEnvironment } from './ask.ts'
import { ENDED } from './job.ts'

/** `state_on JOB NODE` prints the state of the job if it has that node, and nothing if it hasn't. It fails if Slurm doesn't answer. */
export const STATE_ON = `
state_on() {
  rows=$(squeue -h -a -t all -o '%T %N' -j "$1" 2>&1) || case $rows in *'${FORGOTTEN}'*) return 0;; *) echo "$rows" >&2; return 1;; esac
  echo "$rows" | while read -r state nodes; do
    case $state in ${ENDED}) continue;; esac
    [ -n "$nodes" ] || continue
    names=$(scontrol show hostnames "$nodes") || exit 1
    if echo "$names" | grep -qxF "$2"; then echo "$state"; fi
  done
}
`

/**
 * If Slurm says that the job has lost the node or has ended, the program runs on this machine instead, where a shared home still has
 * the node's files. Slurm gives the processes of a job that ends 30 s by default, and they may still write.
 */
const OR_HERE = `
${STATE_ON}
state= tries=0
while [ -z "$job" ] || state=$(state_on "$job" "$node") || exit 1; [ "$state" = COMPLETING ] && [ $tries -lt 20 ]; do
  sleep 2
  tries=$((tries + 1))
done
[ -n "$state" ] || { export every_host=yes; exec "$@"; }
`
/** Slurm 21.08 lets steps overlap only with `--mem=0`, which gives each step all memory of the job. */
const STEP = `
exec srun $flags --nodelist="$node" --nodes=1 --ntasks=1 --job-name="$name" --overlap --whole --mem=0 --cpu-bind=none \
  --no-kill --kill-on-bad-exit=0 --mpi=none --export=ALL --quiet "$@"
`

interface NodeOptions {
  /** Null if Slurm has no job for the run. */
  readonly job: string | null
  /** They name the job for srun. */
  readonly flags: readonly string[]
  /** Of the steps. */
  readonly name: string
  /** A host name or an IP address. */
  readonly address: string
  /** Scripts only read and remove files, so they may run on this machine if the node is gone. */
  readonly mayRunHere: boolean
}

export class SlurmNode extends Host {
  readonly #options: NodeOptions

  constructor(node: string, options: NodeOptions) {
    super(node)
    this.#options = options
  }

  #shellArguments(words: readonly string[]): string[] {
    const { job, flags, name, mayRunHere } = this.#options
    const script = `job=$1 flags=$2 name=$3 node=$4; shift 4${mayRunHere ? OR_HERE : ''}${STEP}`
    return ['-c', script, 'srun', job ?? '', flags.join(' '), name, this.target, ...words]
  }

  protected spawn(words: readonly string[]): ChildProcess {
    return spawn('sh', this.#shellArguments(words), { stdio: 'pipe', detached: true, env: plainEnvironment() })
  }

  override commandLine(script: string, args: readonly string[]): readonly string[] {
    const plain = plainEnvironment()
    const unset = Object.keys(process.env).flatMap((name) => (name in plain ? [] : ['-u', name]))
    return ['env', ...unset, 'sh', ...this.#shellArguments(this.words(script, args))]
  }

  /** If srun gives up a node that doesn't answer, it prints an error, but exits with 0. */
  isDisconnect(code: number, stderr = ''): boolean {
    return code === 0 && /^srun: error: /m.test(stderr)
  }

  async reach(port: number): Promise<string> {
    return multiaddrOf(this.#options.address, port)
  }
}
