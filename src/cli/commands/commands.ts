/** Every command with its operand and flags. The parser, the types of options, help, completion and docs come from here. */

import { fileURLToPath } from 'node:url'
import { z } from 'zod'
import {
  address,
  count,
  describeFlag,
  flag,
  hostPort,
  optional,
  path,
  peerName,
  repeatable,
  seconds,
  share,
  toggle,
  uriPrefix,
  url,
} from './flags.ts'

/** Flags that don't go together: an error if one of `given` is there, and one of `with`, but none of `without`. */
export interface Rule<K extends string = string> {
  /** Missing: always. */
  readonly given?: readonly K[]
  readonly with?: readonly K[]
  readonly without?: readonly K[]
  readonly error: string
}

function command<const N extends string, S extends Readonly<Record<string, z.ZodType>>>(spec: {
  readonly name: N
  readonly summary: string
  /** By name, in camel case. The operand is the one without help. */
  readonly options: S
  readonly rules?: readonly Rule<NoInfer<keyof S & string>>[]
  /** Paragraphs after the flags. */
  readonly notes: readonly string[]
}) {
  const { name, summary, notes } = spec
  const all = Object.entries(spec.options).map(describeFlag)
  const rules: readonly Rule[] = spec.rules ?? []
  return {
    name,
    summary,
    notes,
    rules,
    operand: all.find(({ help }) => help === '') ?? null,
    flags: all.filter(({ help }) => help !== ''),
    schema: z.object(spec.options).transform((options) => ({ name, options })),
  }
}

/** More is a typing error. */
export const AGENTS_MAX = 1000
const agents = (help: string) => optional('N', count(AGENTS_MAX), help)
const runId = flag('ID', peerName, 'name of the run')
const json = toggle('print one JSON document to standard output at the end')
export const OUT_DEFAULT = 'results'
const out = flag('DIR', path.default(OUT_DEFAULT), 'folder for the results (default: ./results)')
const file = (help?: string, env?: string) => optional('FILE', path, help, env)
const secretFile = file('key of the private mesh, made by "paceline keygen"', 'PACELINE_SECRET_FILE')
const noMdns = toggle('do not look for peers by multicast DNS')
const envFile = file('set the environment variables in this file, such as credentials for S3')
const client = {
  runId,
  peer: repeatable('ADDRESS', address, 'address of a peer: a multiaddr or HOST:PORT; may be repeated'),
  secretFile,
  noMdns,
  wait: flag('SECONDS', seconds.prefault('5'), 'how long to look for a peer (default: 5)'),
}
const allow = (help: string) => repeatable('URI-PREFIX', uriPrefix, help, Number.POSITIVE_INFINITY)
const allowOnly = allow('only use storage with this prefix; may be repeated (default: all that the plan names)')
const endpoint = optional(
  'URL',
  url,
  'server for s3://, az:// and gs:// targets (default: from the environment and ~/.aws)',
)
const lingering = 'keep serving --http this long after the plan, and as long as a page is open'
const pages = {
  http: optional(
    'HOST:PORT',
    hostPort,
    'serve the live view and Prometheus metrics there, read-only (port 0: any free port; needs a token unless on loopback)',
  ),
  httpTokenFile: file(
    'file with the token for --http (default: none on loopback, otherwise one is generated and printed)',
    'PACELINE_HTTP_TOKEN_FILE',
  ),
  linger: optional('SECONDS', seconds, lingering),
}
const lingerAlone = {
  given: ['linger'],
  without: ['http'],
  error: '--linger: only works together with --http',
} as const
const skips = {
  prepareOnly: toggle('create the objects of the plan, and leave out all later stages'),
  skipPrepare: toggle('use objects that an earlier run has created'),
  noCleanup: toggle('keep the objects'),
}
const cleanupRun = optional('ID', peerName, 'only delete what the run with this ID has left behind')
const kill = (help: string) =>
  optional('WHO@STAGE', z.string().regex(/^[\w.-]{1,64}@.{1,256}$/, 'must be leader@STAGE or AGENT@STAGE'), help)
const skipsPrepare = {
  given: ['prepareOnly'],
  with: ['skipPrepare'],
  error: '--prepare-only: cannot be combined with --skip-prepare',
} as const
const kubernetesName = z
  .string()
  .regex(/^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/, 'must be lower-case letters, digits, dots and dashes')
const userAndGroup = z
  .string()
  .regex(/^[1-9][0-9]{0,9}(:[0-9]{1,10})?$/, 'must be a number above 0, or two numbers such as 1000:1000')
  .transform((text) => ({ uid: Number.parseInt(text, 10), gid: Number(text.replace(/^.*:/, '')) }))
const hosts = {
  hosts: optional(
    'LIST',
    z.string().max(100_000, 'is too long'),
    'run on these hosts over SSH: names, addresses or aliases, such as a,b or node[01-16] (default: local peers)',
  ),
  hostsFile: file('a file with the names of the hosts'),
  slurm: toggle('run one agent on each node of the current Slurm job, or of a new one'),
  nodes: optional(
    'N',
    count(AGENTS_MAX),
    "with --slurm: number of nodes (default: the job's, else the plan's agents, else 3)",
  ),
  kubernetes: toggle('run one agent in each of --agents pods, with your kubectl and its context'),
  claim: optional('NAME', kubernetesName, 'with --kubernetes: an existing volume claim that all pods mount'),
  storageClass: optional('NAME', kubernetesName, 'with --kubernetes: make a volume of this class for each pod'),
  volumeSize: optional(
    'SIZE',
    z
      .string()
      .regex(/^[0-9]{1,9}[KMGTP]i?B?$/, 'must be a size such as 100Gi')
      .transform((size) => size.replace(/B$/, '')),
    'with --storage-class: size of each volume (default: 20Gi)',
  ),
  mount: optional(
    'PATH',
    path.startsWith('/', 'must be a full path'),
    "where the pods mount the volume (default: /mnt/bench if the plan works below it, else the plan's target)",
  ),
  namespace: optional(
    'NAME',
    kubernetesName,
    'with --kubernetes: namespace of the pods (default: that of the context)',
  ),
  image: optional('IMAGE', path, 'with --kubernetes: any image with glibc and sh (default: debian:12-slim)'),
  runAs: optional('UID[:GID]', userAndGroup, 'with --kubernetes: user of the pods (default: 1000)'),
  detach: toggle('leave the run to the hosts once it has started'),
}
export const PORT_DEFAULT = 4001
const port = flag(
  'PORT',
  count(65_535).prefault(`${PORT_DEFAULT}`),
  `port of the peers on these hosts (default: ${PORT_DEFAULT})`,
)
/** `sshFlags`: the command's flags that name hosts for SSH. `attach`: its flag for --attach, if it has one. */
function hostRules<const K extends string>(sshFlags: readonly K[], attach: readonly K[] = []) {
  const ssh = ['hosts', 'hostsFile', ...sshFlags] as const
  const oneEach = "--hosts: can't be combined with --agents or --http: each host has one agent"
  const oneWay = 'choose one of --hosts, --slurm and --kubernetes'
  const volumes = ['claim', 'storageClass'] as const
  return [
    {
      given: ['detach'],
      without: [...ssh, ...attach, 'slurm', 'kubernetes'],
      error: '--detach needs --hosts, --slurm or --kubernetes',
    },
    { given: [...ssh, ...attach], with: ['agents', 'http'], error: oneEach },
    { given: ssh, with: ['slurm', 'kubernetes'], error: oneWay },
    { given: ['slurm'], with: ['kubernetes'], error: oneWay },
    { given: ['slurm'], with: ['agents'], error: '--slurm: each node has one agent; use --nodes instead of --agents' },
    { given: ['slurm', 'kubernetes'], with: ['http'], error: "--http: can't be combined with --slurm or --kubernetes" },
    { given: ['nodes'], without: ['slurm'], error: '--nodes needs --slurm' },
    {
      given: [...volumes, 'namespace', 'image', 'runAs'],
      without: ['kubernetes'],
      error: '--claim, --storage-class, --namespace, --image and --run-as need --kubernetes',
    },
    { given: ['claim'], with: ['storageClass'], error: '--claim: cannot be combined with --storage-class' },
    { given: ['volumeSize'], without: ['storageClass'], error: '--volume-size needs --storage-class' },
    { given: ['mount'], without: volumes, error: '--mount needs --claim or --storage-class' },
  ] as const
}

const exitCodes =
  'Exit codes: 0 completed; 1 aborted or failed; 2 bad usage or plan; 3 quorum lost; 4 no peer found, or busy ' +
  'with another plan; 5 excluded (node --once); 6 the agents cannot be reached any more; 7 an expectation of the ' +
  'plan is not met; 130 interrupted.'
const planFile = 'PLAN.yaml is a file or a pipe; - is standard input.'
const ctrlC = 'The first Ctrl-C aborts the plan cleanly; the second quits at once.'

export const QUICKSTART = fileURLToPath(new URL('../../../examples/quickstart.yaml', import.meta.url))

export const run = command({
  name: 'run',
  summary: 'run a plan on this machine or on other hosts, and show the results',
  options: {
    plan: flag('PLAN.yaml', path.default(QUICKSTART)),
    ...hosts,
    ssh: toggle('run on the addresses of the agents in the plan, with its SSH settings'),
    port,
    attach: optional(
      'RUN',
      peerName,
      'follow a detached run again, or fetch what a run has left on its hosts; needs no plan',
    ),
    agents: agents(
      'number of local peers or pods, including those that the plan names (default: the number it lists, else 3)',
    ),
    ...skips,
    runId: optional('ID', peerName, 'name of the run (default: generated)'),
    cleanupRun,
    kill: kill(
      'kill the leader, or the agent with this name, with SIGKILL while it waits at the barrier of this stage',
    ),
    secretFile,
    envFile,
    allow: allowOnly,
    allowExec: toggle('not needed: a plan that you run may run its commands'),
    endpoint,
    ...pages,
    out,
    json,
  },
  rules: [
    lingerAlone,
    skipsPrepare,
    {
      given: ['cleanupRun'],
      with: ['runId', 'prepareOnly', 'skipPrepare', 'noCleanup'],
      error: '--cleanup-run: cannot be combined with --run-id or flags that leave out stages',
    },
    { given: ['attach'], with: ['plan'], error: '--attach: needs no plan: it follows the one that was submitted' },
    { given: ['kill'], with: ['attach', 'detach'], error: '--kill: cannot be combined with --attach or --detach' },
    ...hostRules(['ssh'], ['attach']),
  ],
  notes: [`${planFile} Without a plan, a short example runs.`, ctrlC, exitCodes],
})

const replay = command({
  name: 'replay',
  summary: 'repeat the operations of a log, on this machine or on other hosts',
  options: {
    log: flag('LOG', path),
    speed: optional(
      'FACTOR',
      z.string().regex(/^(max|[0-9]{1,6}(\.[0-9]{1,3})?)$/, 'must be max, or a factor such as 2'),
      '2: twice as fast as it was; max: as fast as possible (default: 1)',
    ),
    target: optional(
      'URI',
      uriPrefix.transform((uri) => uri.replace(/^(?=\/)/, 'file://')),
      'another place for the objects (default: where they were)',
    ),
    from: optional('URI', path, 'the old place, which --target replaces (default: the folder that all have in common)'),
    concurrency: optional('N', count(65_536), 'operations at the same time, on each agent (default: 16)'),
    cacheBlocks: optional(
      'N',
      z.string().regex(/^[0-9]{1,9}$/, 'must be a whole number'),
      'blocks of a KV cache that stay in memory (default: none)',
    ),
    blockSize: optional(
      'SIZE',
      z.string().regex(/^[0-9.]{1,16} ?[A-Za-z]{0,3}$/, 'must be a size such as 1MiB'),
      'size of a block of a KV cache (default: 64KiB)',
    ),
    ...hosts,
    port,
    agents: agents('number of local peers or pods (default: 3)'),
    secretFile,
    envFile,
    allow: allowOnly,
    endpoint,
    ...pages,
    out,
    json,
  },
  rules: [lingerAlone, ...hostRules([])],
  notes: [
    'LOG is an operation log of Paceline, sai3-bench or warp, a result folder with the logs of all agents, or a trace of a KV cache. With --hosts or --slurm, ' +
      'it must be at the same path on every host.',
    ctrlC,
    exitCodes,
  ],
})

export const node = command({
  name: 'node',
  summary: 'take part in a run as a peer',
  options: {
    runId,
    name: optional('NAME', peerName, 'name of this peer (default: <hostname>-<pid>)'),
    listen: repeatable(
      'ADDRESS',
      address,
      'address to listen on: a multiaddr or HOST:PORT; may be repeated (default: loopback, any free port)',
    ),
    join: repeatable('ADDRESS', address, 'address of a peer to join: a multiaddr or HOST:PORT; may be repeated'),
    secretFile,
    insecure: toggle('listen on all interfaces without a secret: anyone who can connect can submit plans'),
    envFile,
    allow: allow(
      'storage that plans may use; may be repeated (default: a "paceline" folder in the temp and working directories)',
    ),
    allowExec: toggle('allow plans to run commands (custom stages)'),
    allowPlan: optional(
      'SHA-256',
      z.string().regex(/^[0-9a-f]{64}$/, 'must be the SHA-256 of a plan, in hex'),
      'allow what the plan with this checksum names, with its commands; --allow still limits its storage',
    ),
    endpoint,
    out,
    ...pages,
    linger: optional('SECONDS', seconds, `with --once: ${lingering}`),
    metrics: optional(
      'own|all',
      z.enum(['own', 'all'], 'must be own or all'),
      'whose work /metrics contains: all agents, if only this node is scraped (default: own)',
    ),
    log: optional(
      'json|pretty',
      z.enum(['json', 'pretty'], 'must be json or pretty'),
      'log format (default: pretty on a terminal, else json)',
    ),
    kill: kill('kill this node with SIGKILL at the barrier of this stage, if WHO is its name, or leader and it leads'),
    once: toggle('exit after one plan, with its exit code'),
    noMdns,
    noRendezvous: toggle('do not look for peers on this host through the temp directory'),
    stopOnEof: toggle('leave when standard input closes; ignore Ctrl-C, which the parent process handles'),
  },
  rules: [lingerAlone, { given: ['metrics'], without: ['http'], error: '--metrics needs --http' }],
  notes: [
    'SIGTERM and Ctrl-C make the node leave the run cleanly: a leader hands over, and finished stages and their ' +
      'results are kept. The exit code is then 0. If a plan was running, it is 130 after Ctrl-C, and 5 (excluded) ' +
      'after SIGTERM with --once. A second signal quits at once. With nohup, the node keeps running when its terminal ' +
      'closes.',
    exitCodes,
  ],
})

const submit = command({
  name: 'submit',
  summary: 'submit a plan and wait for the results',
  options: {
    plan: optional('PLAN.yaml', path),
    ...client,
    agents: agents('agents to wait for (default: those in the plan, else all peers)'),
    ...skips,
    cleanupRun,
    detach: toggle('return as soon as the plan is accepted'),
    attach: toggle(
      'without PLAN.yaml: follow the plan that runs, or fetch the results of the last one; Ctrl-C leaves it running',
    ),
    json,
    out: optional('DIR', path, 'folder for the results (default: ./results); none with --detach'),
  },
  rules: [
    { without: ['plan', 'attach'], error: 'PLAN.yaml: a plan is needed, or --attach for the one that the run has' },
    {
      given: ['attach'],
      with: ['plan', 'agents', 'detach'],
      error: '--attach: follows a plan that was submitted before: it takes no plan, --agents or --detach',
    },
    {
      given: ['cleanupRun'],
      with: ['attach', 'prepareOnly', 'skipPrepare', 'noCleanup'],
      error: '--cleanup-run: cannot be combined with --attach or flags that leave out stages',
    },
    skipsPrepare,
  ],
  notes: [planFile, `${ctrlC} If the plan is still waiting for agents, it is cancelled.`, exitCodes],
})

const status = command({
  name: 'status',
  summary: 'show the peers of a run and what they are doing',
  options: {
    ...client,
    verbose: toggle('show versions, clock offsets and addresses instead of the work'),
    json,
  },
  notes: ['Exit codes: 0 shown; 4 no peer found.'],
})

const abort = command({
  name: 'abort',
  summary: 'abort the running plan',
  options: {
    ...client,
    reason: flag(
      'TEXT',
      z.string().max(500, 'is too long').default('aborted by hand'),
      'reason to record in the results',
    ),
    json,
  },
  notes: [
    'If no plan is running, one that is still waiting for agents is cancelled.',
    'Exit codes: 0 aborted or cancelled, or nothing was running; 1 not aborted; 4 no peer found.',
  ],
})

const validate = command({
  name: 'validate',
  summary: 'check a plan and show its stages, objects and bytes, without touching storage',
  options: { plan: flag('PLAN.yaml', path), agents: agents('assume this many agents'), ...skips, json },
  rules: [skipsPrepare],
  notes: [planFile, 'Exit codes: 0 valid; 2 not valid.'],
})

const report = command({
  name: 'report',
  summary: 'rebuild the tables and the report of a result folder',
  options: {
    dir: flag('DIR', path),
    compare: repeatable(
      'DIR',
      path,
      'compare with the run in this folder; may be repeated for a trend. The oldest run is the baseline',
      100,
    ),
    failAbove: optional(
      'SHARE',
      share,
      'end with exit code 7 if a rate or a p99 is worse by more than this, such as 10%, and by more than equal runs vary',
    ),
    markdown: toggle('print the comparison as a Markdown table, for a pull request'),
    out: file('file for the comparison page (default: ./compare.html)'),
    json,
  },
  rules: [
    { given: ['failAbove', 'markdown'], without: ['compare'], error: '--fail-above and --markdown need --compare' },
    { given: ['markdown'], with: ['json'], error: '--markdown: cannot be combined with --json' },
    {
      given: ['out'],
      without: ['compare'],
      error: '--out: only works with --compare; the report of a single run is written into its folder, as report.html',
    },
  ],
  notes: [
    'Exit codes: 0 written; 1 the folder cannot be read or written; 7 --fail-above found a change for the worse.',
  ],
})

const keygen = command({
  name: 'keygen',
  summary: 'make a key for a private mesh',
  options: { file: file() },
  notes: ['Without FILE the key is printed. An existing file is never overwritten; a new one is readable only by you.'],
})

const completion = command({
  name: 'completion',
  summary: 'print a script that completes commands, flags and files in a shell',
  options: { shell: flag('bash|zsh|fish', z.enum(['bash', 'zsh', 'fish'], 'must be bash, zsh or fish')) },
  notes: [
    'For bash and zsh: put eval "$(paceline completion bash)" (or zsh) into ~/.bashrc (or ~/.zshrc).',
    'For fish: paceline completion fish > ~/.config/fish/completions/paceline.fish',
  ],
})

export const COMMANDS = [run, replay, node, submit, status, abort, validate, report, keygen, completion] as const

export type CommandSpec = (typeof COMMANDS)[number]
export type FlagSpec = CommandSpec['flags'][number]
export type Command = z.output<CommandSpec['schema']>
export type Options<N extends Command['name']> = Extract<Command, { name: N }>['options']
/** Flags of all clients. */
export type ClientFlags = Pick<Options<'status'>, 'runId' | 'peer' | 'secretFile' | 'noMdns' | 'wait'>
