/** Every command with its operand and flags. The parser, the types of options, help, completion and docs come from here. */

import { fileURLToPath } from 'node:url'
import { z } from 'zod'
import { sizeText } from '../../shared/quantities.ts'
import { command } from './command.ts'
import * as common from './common-flags.ts'
import {
  address,
  count,
  duration,
  flag,
  optional,
  path,
  peerName,
  place,
  repeatable,
  seconds,
  size,
  speed,
  toggle,
} from './flags.ts'
import { load } from './load-command.ts'
import { copyCounts, shellText } from './load-values.ts'
import { check, diagnose, profile } from './planless-commands.ts'
import { accept, report } from './record-commands.ts'

export type { Rule } from './command.ts'
export { AGENTS_MAX, OUT_DEFAULT, PORT_DEFAULT } from './common-flags.ts'

export const QUICKSTART = fileURLToPath(new URL('../../../examples/quickstart.yaml', import.meta.url))

const resume = optional('RESULTS', path, 'continue the interrupted run of this result folder; needs no plan')

// Rules that `run` and `submit` share. Each refuses a line that has a flag of `given`, one of `with`, and none of `without`.

const resumeExcludesPlanFlags = {
  given: ['resume'],
  with: ['plan', 'set', 'attach', 'cleanupRun', 'prepareOnly', 'skipPrepare', 'noCleanup'],
  error:
    '--resume: the folder has the plan, so it takes no plan, --set, --attach, --cleanup-run or flags that leave out stages',
} as const
const setExcludesAttach = {
  given: ['set'],
  with: ['attach'],
  error: '--set: cannot be combined with --attach, which follows a plan that was submitted before',
} as const
const attachExcludesSkipFlags = {
  given: ['attach'],
  with: ['cleanupRun', 'prepareOnly', 'skipPrepare', 'noCleanup'],
  error:
    '--attach: follows a plan that was submitted before, so it takes no --cleanup-run or flags that leave out stages',
} as const
const labelNeedsNewRun = {
  given: ['label'],
  with: ['attach', 'resume'],
  error: '--label: a run keeps the label that it was started with. Leave it out with --attach and --resume',
} as const

export const run = command({
  name: 'run',
  summary: 'run a plan on this machine or on other hosts, and show the results',
  options: {
    plan: flag('PLAN.yaml', path.default(QUICKSTART)),
    set: common.set,
    ...common.hosts,
    ssh: toggle("run over SSH, with the agents' addresses and the SSH settings from the plan"),
    port: common.port,
    attach: optional(
      'RUN',
      peerName,
      'reconnect to a run on other hosts, or fetch its results; needs no plan. If RUN is not found, Paceline lists the runs on those hosts',
    ),
    agents: common.agents(
      'number of local agents or pods (default: as many as the plan names, else 1 agent or 3 pods). Faults such as --kill, rejoin, shift and a consistency stage get 3 agents',
    ),
    ...common.skipFlags,
    beforeEach: optional(
      'TEXT',
      shellText,
      'run this shell command on this machine before each measured step and repeat, and before each stonewall group of a fio job, such as a script that drops caches. If it fails, the run ends',
      {
        group: 'Around the load',
        excludes: [
          { flag: 'detach', advice: 'This command runs it, so it has to stay' },
          { flag: 'attach' },
          { flag: 'resume', advice: 'The folder has the plan, with its commands' },
        ],
      },
    ),
    runId: optional('ID', peerName, 'name of the run (default: generated)'),
    cleanupRun: common.cleanupRun,
    resume,
    ...common.faultAndRestartFlags,
    secretFile: common.secretFile,
    envFile: common.envFile,
    allow: common.allowOnly,
    allowExec: toggle('not needed: "paceline run" always allows the plan\'s commands'),
    endpoint: common.endpoint,
    interfaces: common.interfaces({
      excludes: [{ flag: 'attach' }, { flag: 'resume', advice: 'The folder has the plan, with its interfaces' }],
    }),
    ...common.launchFlags,
  },
  rules: [
    common.lingerNeedsHttp,
    resumeExcludesPlanFlags,
    setExcludesAttach,
    labelNeedsNewRun,
    common.prepareOnlyExcludesSkipPrepare,
    {
      given: ['cleanupRun'],
      with: ['runId', 'prepareOnly', 'skipPrepare', 'noCleanup'],
      error: '--cleanup-run: cannot be combined with --run-id or flags that leave out stages',
    },
    { given: ['attach'], with: ['plan'], error: '--attach: needs no plan: it follows the one that was submitted' },
    attachExcludesSkipFlags,
    { given: ['attach'], with: ['runId'], error: '--attach: names the run itself. Leave out --run-id' },
    ...common.killRules,
    ...common.faultsExclude('attach'),
    ...common.hostRules(['ssh'], ['attach']),
  ],
  notes: [`${common.planFile} Without a plan, a short example runs.`, common.policies, common.ctrlC, common.exitCodes],
})

const replay = command({
  name: 'replay',
  summary: 'repeat the operations of a log, on this machine or on other hosts',
  options: {
    log: flag('LOG', path),
    speed: optional('FACTOR', speed, '2 is twice the logged speed, and max is as fast as possible (default: 1)'),
    target: optional(
      'URI',
      place,
      'the folder or bucket to replay on. The replay works in a new subfolder, and deletes it at the end (default: the paths recorded in the log, which needs --allow to write)',
    ),
    copies: optional(
      'N,...',
      copyCounts,
      'play this many independent copies of the log, spread over the agents. A list finds the most copies that the storage keeps up with (default: 1)',
      { needs: 'target', excludes: [{ flag: 'existing', advice: 'Each copy needs objects of its own' }] },
    ),
    existing: toggle(
      'replay on the objects that --target already has, instead of a new subfolder. Nothing is created first, or deleted afterwards',
    ),
    putSize: optional('SIZE', size, "the size of each put, for a log that doesn't have it, such as that of nginx"),
    from: optional(
      'URI',
      place,
      'the prefix in the log that --target replaces (default: the common folder of all its objects)',
      { needs: 'target' },
    ),
    concurrency: optional(
      'N',
      count(65_536),
      'queue depth of each agent (default: at least 16, and more for a busy log in a new subfolder)',
    ),
    cacheBlocks: optional(
      'N',
      count(1e9, 0),
      'for LLM KV cache traces: number of blocks that count as cached in memory, and so need no read (default: 0, or as a CSV trace records)',
    ),
    blockSize: optional(
      'SIZE',
      size.transform(sizeText),
      'for LLM KV cache traces: size of each block (default: 64KiB)',
    ),
    ...common.hosts,
    port: common.port,
    agents: common.agents('number of local agents (default: 1) or pods (default: 3)'),
    secretFile: common.secretFile,
    envFile: common.envFile,
    allow: common.allowOnly,
    endpoint: common.endpoint,
    interfaces: common.interfaces(),
    set: common.settings(
      'set a limit, as in --set expect.copies_above=9 or --set expect.p99_below=5ms, or a key for all requests to object storage; may be repeated',
    ),
    ...common.launchFlags,
  },
  rules: [common.lingerNeedsHttp, ...common.hostRules([])],
  notes: [
    'LOG is a log of "paceline capture"; an access log of S3, MinIO, nginx or Ceph; an operation log of Paceline, sai3-bench or warp; a result ' +
      'folder with the logs of all agents; or a trace of a KV cache. The command brings its rows to other hosts.',
    common.ctrlC,
    common.exitCodes,
  ],
})

const capture = command({
  name: 'capture',
  summary: "record a program's operations on files, for a replay",
  options: {
    program: flag('PROGRAM...', z.array(z.string()).readonly().default([])),
    in: flag('FOLDER', path, 'the folder whose files count. It must exist'),
    out: flag('FILE', path, 'the log to write. Only an earlier captured log is replaced'),
  },
  notes: [
    'Write -- before the program. The capture follows its children too, and needs strace. The log has names, sizes, offsets and times, but no ' +
      'contents, arguments or environment.',
    'The program keeps its input and output. Exit codes: that of the program; 2 bad usage, or no strace.',
  ],
})

export const node = command({
  name: 'node',
  summary: 'start one agent, which joins agents with the same run ID and waits for plans',
  options: {
    runId: common.runId,
    name: optional('NAME', peerName, 'name of this agent (default: <hostname>-<pid>)'),
    listen: repeatable(
      'ADDRESS',
      address,
      'address to listen on: a multiaddr or HOST:PORT; may be repeated (default: loopback, any free port)',
    ),
    join: repeatable('ADDRESS', address, 'address of an agent to join: a multiaddr or HOST:PORT; may be repeated'),
    secretFile: common.secretFile,
    envFile: common.envFile,
    allow: common.allow(
      'storage that plans may use; may be repeated (default: a "paceline" folder in the temp and working directories)',
    ),
    allowExec: toggle('allow plans to run commands (custom stages)'),
    allowPlan: optional(
      'SHA-256',
      z.string().regex(/^[0-9a-f]{64}$/, 'must be the SHA-256 of a plan, in hex'),
      'let the plan with this checksum use the targets and run the commands that it specifies. If you give --allow, the targets must also match --allow',
    ),
    workHere: toggle(
      'run fio in the current folder; needs --allow-plan. If --allow specifies a folder, fio runs there instead',
    ),
    endpoint: common.endpoint,
    insecure: common.insecure,
    proxy: common.proxy,
    vmIdentity: common.vmIdentity,
    out: common.out,
    ...common.httpFlags,
    results: optional(
      'all|reports',
      z.enum(['all', 'reports'], 'must be all or reports'),
      'with reports, keep only the agents\' raw reports, from which "paceline report" can build the other files later (default: all)',
    ),
    linger: optional('SECONDS', seconds, `with --once: ${common.lingerHelp}`),
    metrics: optional(
      'own|all',
      z.enum(['own', 'all'], 'must be own or all'),
      "with all, this node's /metrics covers all agents, so one scrape is enough (default: own)",
    ),
    log: optional(
      'json|pretty',
      z.enum(['json', 'pretty'], 'must be json or pretty'),
      'log format (default: pretty on a terminal, else json)',
    ),
    ...common.faultFlags('this node, if it is WHO,'),
    once: toggle('exit after one plan, with its exit code'),
    noMdns: common.noMdns,
    noRendezvous: toggle('do not look for agents on this host through the temp directory'),
    stopOnEof: toggle('exit when standard input closes; ignore Ctrl-C, which the parent process handles'),
  },
  rules: [
    common.lingerNeedsHttp,
    { given: ['metrics'], without: ['http'], error: '--metrics needs --http' },
    { given: ['workHere'], without: ['allowPlan'], error: '--work-here needs --allow-plan' },
  ],
  notes: [
    'SIGTERM and Ctrl-C make the node leave the run cleanly: a leader hands over, and finished stages and their ' +
      'results are kept. The exit code is normally 0. After Ctrl-C during a plan, it is 130. A node with --once exits with 5 ' +
      'if SIGTERM removes it from a running plan. A second signal quits at once. With nohup, the node keeps running when its terminal ' +
      'closes.',
    common.exitCodes,
  ],
})

const submit = command({
  name: 'submit',
  summary: 'send a plan to running nodes, and wait for the results',
  options: {
    plan: optional('PLAN.yaml', path),
    set: common.set,
    label: common.label,
    ...common.clientFlags,
    runId: flag('ID', peerName.default(''), 'name of the run; needed unless --resume is given'),
    agents: common.agents('agents to wait for (default: those in the plan, else all present)'),
    ...common.skipFlags,
    cleanupRun: common.cleanupRun,
    resume,
    detach: toggle('return as soon as the plan is accepted'),
    attach: toggle(
      "follow the running plan, or fetch the last plan's results; takes no PLAN.yaml. Ctrl-C leaves the plan running",
    ),
    servers: common.servers,
    ...common.httpFlags,
    json: common.json,
    out: optional('DIR', path, 'folder for the results (default: ./results); not written with --detach'),
  },
  rules: [
    common.lingerNeedsHttp,
    common.httpExcludesDetach,
    { without: ['runId', 'resume'], error: 'submit needs --run-id ID' },
    resumeExcludesPlanFlags,
    setExcludesAttach,
    labelNeedsNewRun,
    {
      without: ['plan', 'attach', 'resume'],
      error: 'PLAN.yaml: a plan is needed, or --attach for the one that the run has',
    },
    {
      given: ['attach'],
      with: ['plan', 'agents', 'detach'],
      error: '--attach: follows a plan that was submitted before: it takes no plan, --agents or --detach',
    },
    {
      given: ['cleanupRun'],
      with: ['prepareOnly', 'skipPrepare', 'noCleanup'],
      error: '--cleanup-run: cannot be combined with flags that leave out stages',
    },
    attachExcludesSkipFlags,
    common.prepareOnlyExcludesSkipPrepare,
  ],
  notes: [
    common.planFile,
    common.policies,
    `${common.ctrlC} Ctrl-C cancels a plan that is still waiting for agents.`,
    common.exitCodes,
  ],
})

const status = command({
  name: 'status',
  summary: 'show the agents of a run and what they are doing',
  options: {
    ...common.clientFlags,
    verbose: toggle("show versions, clock offsets and addresses instead of each agent's activity"),
    untilAllBack: optional(
      'TIME',
      duration.refine((ms) => ms <= 86_400_000, 'must be at most 24h'),
      'first wait up to this long for all agents of the running plan to be working, such as after a restart',
    ),
    json: common.json,
  },
  notes: [
    'Exit codes: 0 on success; 1 if --until-all-back finds agents still missing, or no plan running; 4 if no agent was found.',
  ],
})

const chooseOneToAbort = 'choose one of --peer, --hosts, --slurm and --kubernetes'

const abort = command({
  name: 'abort',
  summary: 'abort the running plan',
  options: {
    ...common.clientFlags,
    reason: flag(
      'TEXT',
      z.string().max(500, 'is too long').default('aborted by hand'),
      'reason to record in the results',
    ),
    hosts: optional('LIST', common.hostList, 'log in to these hosts over SSH, and abort the run there'),
    hostsFile: common.hosts.hostsFile,
    slurm: toggle('abort the run in its Slurm job'),
    kubernetes: toggle('abort the run in its pods'),
    namespace: common.hosts.namespace,
    json: common.json,
  },
  rules: [
    { given: ['peer'], with: ['hosts', 'hostsFile', 'slurm', 'kubernetes'], error: chooseOneToAbort },
    { given: ['hosts', 'hostsFile'], with: ['slurm', 'kubernetes'], error: chooseOneToAbort },
    { given: ['slurm'], with: ['kubernetes'], error: chooseOneToAbort },
    { given: ['namespace'], without: ['kubernetes'], error: '--namespace needs --kubernetes' },
  ],
  notes: [
    'If no plan is running, abort cancels a plan that is waiting for agents.',
    "If this machine started the run with --hosts, --slurm or --kubernetes, abort only needs --run-id. On another machine, also repeat the run's --hosts, --slurm or --kubernetes. If no run has the given ID, abort lists the runs that it found.",
    'Exit codes: 0 if the plan was stopped, or nothing was running; 1 if the agents could not agree to abort, so only reachable agents have stopped, or if an agent has not confirmed the abort and may still be working; 4 if no agent was found.',
  ],
})

const validate = command({
  name: 'validate',
  summary: 'dry run: check a plan and show its stages, objects and bytes, without touching storage',
  options: {
    plan: flag('PLAN.yaml', path),
    set: common.set,
    agents: common.agents('assume this many agents (default: as many as "paceline run" would start)'),
    ...common.skipFlags,
    json: common.json,
  },
  rules: [common.prepareOnlyExcludesSkipPrepare],
  notes: [common.planFile, common.policies, 'Exit codes: 0 valid; 2 not valid.'],
})

const meet = command({
  name: 'meet',
  summary: 'wait until several processes have called meet, and print their DATA arguments',
  options: {
    group: flag('GROUP', peerName),
    data: optional('DATA', z.string()),
    size: flag('N', count(4096), 'how many processes meet; give all of them the same number'),
    name: optional('NAME', peerName, 'name of this process in the output (default: <hostname>-<pid>)'),
    peer: repeatable('ADDRESS', address, 'HOST:PORT of a process on another host; may be repeated'),
    listen: optional('ADDRESS', address, 'HOST:PORT to listen on (default: the port of a --peer, else any free port)'),
    secretFile: common.secretFile,
    timeout: optional(
      'SECONDS',
      seconds.refine((ms) => ms > 0, 'must be more than 0'),
      'how long to wait for the others (default: no limit)',
    ),
  },
  notes: [
    'A barrier for shell scripts. It prints one JSON object that maps each process\'s --name to its DATA. DATA is text. If DATA is "-", it is read ' +
      'from standard input. The same GROUP works again for the next barrier. Processes of different hosts or users need the same --secret-file.',
    'Exit codes: 0 all have met; 2 bad usage, DATA too large, or name taken; 3 a process was lost; 4 too few came within ' +
      '--timeout; 5 the others continued without this process; 130 interrupted.',
  ],
})

export const verify = command({
  name: 'verify',
  summary: 'check again that the storage still has every write of a failover test',
  options: {
    dir: flag('RESULTS', path),
    others: repeatable('RESULTS...', path, '', common.AGENTS_MAX),
    target: optional('URI', place, "check this replica or restored snapshot instead of the plan's target"),
    hosts: optional(
      'LIST',
      common.hostList,
      'read on these hosts over SSH; each host checks the objects of the agent that ran on it',
    ),
    hostsFile: common.hosts.hostsFile,
    onHost: toggle('only for internal use by Paceline'),
    endpoint: common.endpoint,
    vmIdentity: common.vmIdentity,
    insecure: common.insecure,
    proxy: common.proxy,
    envFile: common.envFile,
    wait: flag('SECONDS', seconds.prefault('10'), 'how long to wait for unresponsive storage (default: 10)'),
    json: common.json,
  },
  notes: [
    "This command only reads, and needs no agents. Any agent's result folder works, even if all hosts lost power. If you give several result folders, verify combines their records of acknowledged writes.",
    'Exit codes: 0 all data is intact; 1 not everything could be checked, or the folder is incomplete; 8 objects are lost or corrupt.',
  ],
})

const keygen = command({
  name: 'keygen',
  summary: 'make the secret key that the agents of a run share',
  options: { file: common.file() },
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

export const COMMANDS = [
  run,
  load,
  profile,
  check,
  diagnose,
  accept,
  capture,
  replay,
  node,
  submit,
  status,
  abort,
  validate,
  report,
  verify,
  meet,
  keygen,
  completion,
] as const

export type CommandSpec = (typeof COMMANDS)[number]
export type FlagSpec = CommandSpec['flags'][number]
export type Command = z.output<CommandSpec['schema']>
export type Options<N extends Command['name']> = Extract<Command, { name: N }>['options']
/** The flags of all commands that connect to running agents. */
export type ClientFlags = Pick<Options<'status'>, 'runId' | 'peer' | 'secretFile' | 'noMdns' | 'wait'>
