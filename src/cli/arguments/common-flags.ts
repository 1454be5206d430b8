/** The flags, rules and notes that several commands share. flags.ts explains the rows of flags, and `Rule` in command.ts the rules. */

import { z } from 'zod'
import { faultOfInterfaces } from '../../plan/language/interface-names.ts'
import { settingText } from '../../plan/language/set-flag.ts'
import { FAULT_KINDS } from '../../shared/deeds.ts'
import { parseDuration, sizeText } from '../../shared/quantities.ts'
import {
  address,
  count,
  duration,
  flag,
  hostPort,
  optional,
  path,
  peerName,
  printedAs,
  repeatable,
  seconds,
  size,
  type Traits,
  toggle,
  uriPrefix,
  url,
} from './flags.ts'

// Agents, their storage, and results

/** More is a typing error. */
export const AGENTS_MAX = 1000
/** Declares the flag `--agents N` with this help text. */
export const agents = (help: string) => optional('N', count(AGENTS_MAX), help)
export const runId = flag('ID', peerName, 'name of the run')
export const json = toggle('print one JSON document to standard output at the end')
export const OUT_DEFAULT = 'results'
export const out = flag('DIR', path.default(OUT_DEFAULT), 'folder for the results (default: ./results)')
/** Declares an optional flag whose value is a FILE. Without `help`, it is an operand. */
export const file = (help?: string, traits?: Traits) => optional('FILE', path, help, traits)
export const secretFile = file(
  'secret key that the agents share, made by "paceline keygen" (default: a key of this user on this host)',
  {
    env: 'PACELINE_SECRET_FILE',
  },
)
export const noMdns = toggle('do not look for agents by multicast DNS')
export const envFile = file(
  "give the agents this file's variables, such as credentials for S3; their fio jobs and commands don't get them",
)
export const clientFlags = {
  runId,
  peer: repeatable('ADDRESS', address, 'address of an agent: a multiaddr or HOST:PORT; may be repeated'),
  secretFile,
  noMdns,
  wait: flag(
    'SECONDS',
    seconds.prefault('5'),
    'how long to look for a running agent (default: 5). A --peer that is only busy gets 25 s more',
  ),
}
/** Declares the repeatable flag `--allow URI-PREFIX` with this help text. */
export const allow = (help: string) => repeatable('URI-PREFIX', uriPrefix, help, Number.POSITIVE_INFINITY)
export const allowOnly = allow(
  'only use storage with this prefix; may be repeated (default: every location in the plan)',
)
export const endpoint = optional(
  'URL',
  url,
  'server for s3://, az:// and gs:// targets (default: from the environment and ~/.aws)',
)
const interfaceNames = z
  .string()
  .transform((list): readonly string[] => list.split(',').map((name) => name.trim()))
  .superRefine((names, context) => {
    const message = faultOfInterfaces(names)
    if (message !== null) context.addIssue({ code: 'custom', message })
  })
/** Declares `--interfaces`, with the traits that only one command needs. */
export const interfaces = (traits: Traits = {}) =>
  optional(
    'NAME,...',
    interfaceNames,
    'spread the connections to object storage over these network interfaces of each host, such as eth0,eth1 (default: the one that the routes choose)',
    { planKeys: [{ key: 'interfaces' }], ...traits },
  )
export const insecure = toggle(
  'skip the TLS certificate check of object storage, such as for a self-signed certificate. Requests can then be intercepted, and the results carry a warning',
)
export const proxy = toggle(
  'reach object storage through the proxy in HTTPS_PROXY or HTTP_PROXY of each agent, so the results include the proxy (default: connect directly)',
)
export const vmIdentity = toggle(
  "authenticate with the IAM role, managed identity or service account of each agent's machine or pod (AWS, Azure, Google), instead of keys",
)

// The live view, and the servers of the storage

export const lingerHelp =
  'keep the --http server up this long after the plan ends, and while a browser has its page open'
export const httpFlags = {
  http: optional(
    'HOST:PORT',
    hostPort,
    'serve the read-only live view and Prometheus metrics at this address; port 0 picks a free port. Addresses other than loopback need a token, which Paceline generates and prints by default',
  ),
  httpTokenFile: file('file with your own token for --http', { env: 'PACELINE_HTTP_TOKEN_FILE' }),
  linger: optional('SECONDS', seconds, lingerHelp),
}
export const hostList = z.string().max(100_000, 'is too long')
const USER_IN_URL = /https?:\/\/[^\s/,]*@/ // http://me@store
const PASSWORD_FOR_SSH = /(?:ssh:\/\/)?[^\s,:@]*:(?!\/\/)[^\s,@]*@/ // me:secret@store
const ODD_PASSWORD_IN_URL = /https?:\/\/[\w.-]*:(?!\d)\S{0,256}@/ // http://me:se,cr/et@store
const LOGINS = [USER_IN_URL, PASSWORD_FOR_SSH, ODD_PASSWORD_IN_URL].map(({ source }) => source)
/** Finds one of these at the start of any entry of a list. It is refused before any message quotes the list. */
const HAS_PASSWORD = new RegExp(`(?:^|[\\s,])(?:${LOGINS.join('|')})`, 'i')
export const servers = optional(
  'LIST',
  hostList.refine(
    (list) => !HAS_PASSWORD.test(list),
    'must have no password, and no user in a URL: other users of this machine could read it. Read such a server over SSH, with a key',
  ),
  "also record the CPUs, links and disks of the storage's machines: hosts for SSH such as store[1-4], or node_exporter's URLs such as http://store[1-4]:9100/metrics",
  {
    group: 'Around the load',
    excludes: [
      {
        flag: 'detach',
        advice:
          'The command reads the servers, and it ends with --detach. Give --servers to the command with --attach instead',
      },
    ],
  },
)
/** The last flags of each command that starts agents. */
export const launchFlags = { vmIdentity, insecure, proxy, servers, ...httpFlags, out, json }
export const lingerNeedsHttp = {
  given: ['linger'],
  without: ['http'],
  error: '--linger: only works together with --http',
} as const
export const httpExcludesDetach = {
  given: ['http'],
  with: ['detach'],
  error: '--http: the command serves it, and ends with --detach. Give --http to the command with --attach instead',
} as const

// Changes to the plan

const isTrue = (value: string): boolean => /^true$/i.test(value)
/** A cleanup of an earlier run leaves out all other stages, whatever the flags say. */
const ONLY_CLEANS = [{ key: 'cleanup_run' }, { key: 'prepare.cleanup_only', against: isTrue }]
/** The keys that contradict `--no-cleanup`. */
export const CLEANING_KEYS = [...ONLY_CLEANS, { key: 'prepare.cleanup', against: isTrue }]
export const skipFlags = {
  prepareOnly: toggle('create the objects of the plan, and leave out all later stages', {
    planKeys: [...ONLY_CLEANS, { key: 'skip', against: (value) => /\bprepare\b/i.test(value) }],
  }),
  skipPrepare: toggle('use objects that an earlier run has created', { planKeys: [{ key: 'cleanup_run' }] }),
  noCleanup: toggle('keep the objects', { planKeys: CLEANING_KEYS }),
}
export const prepareOnlyExcludesSkipPrepare = {
  given: ['prepareOnly'],
  with: ['skipPrepare'],
  error: '--prepare-only: cannot be combined with --skip-prepare',
} as const
/** A KEY=VALUE. Its printed form hides a private text. */
const setting = printedAs(z.string(), (word) =>
  word.replace(/^([^=]*)=(.*)$/s, (_, key, value) => settingText(key, value)),
)
/** Declares the repeatable flag `--set KEY=VALUE` with this help text. */
export const settings = (help: string) => repeatable('KEY=VALUE', setting, help)
export const set = settings(
  'override a key of the plan, such as duration=10s or stages.mixed.concurrency=64; may be repeated. stages.*.duration=10s changes every stage that has a duration',
)
const setForRequests = settings(
  'set a key for all requests to object storage, as in --set encryption=sse-kms or --set headers.NAME=VALUE, or keep_free or require_mount; may be repeated',
)
export const cleanupRun = optional(
  'ID',
  peerName,
  "only clean up: delete the plan's prepared objects and the objects that the run with this ID has put",
  { planKeys: [{ key: 'cleanup_run' }] },
)

// Faults on purpose

/** It is high, because the printed line that repeats a run with `random@every` has a flag for each iteration. */
const FAULTS_MAX = 1000
const DAY_MS = 86_400_000
const timedFault = z
  .string()
  .regex(/^[\w.-]{1,64}@.{1,256}=[^=]{1,32}$/, 'must be WHO@STAGE=TIME, such as leader@read=5s')
  .refine((flag) => {
    const ms = parseDuration(flag.slice(flag.lastIndexOf('=') + 1))
    return ms !== undefined && ms > 0 && ms <= DAY_MS
  }, 'must end with a time of at most 24h, such as =5s')

/** Declares the repeatable flags that plan a fault for an agent at a barrier. `who`: the agent that gets it, for the help. */
export const faultFlags = (who: string) => ({
  kill: repeatable(
    'WHO@STAGE',
    z.string().regex(/^[\w.-]{1,64}@.{1,256}$/, 'must be leader@STAGE or AGENT@STAGE'),
    `for chaos tests: send SIGKILL to ${who} at the barrier after STAGE. WHO is an agent's name, "leader" or "random"; STAGE is a name, a number or "every"; may be repeated`,
    FAULTS_MAX,
  ),
  slow: repeatable(
    'WHO@STAGE=TIME',
    timedFault,
    'like --kill, but the agent stays alive, and comes to the barrier TIME late',
    FAULTS_MAX,
  ),
  freeze: repeatable(
    'WHO@STAGE=TIME',
    timedFault,
    'like --kill, but the agent stands still for TIME, and then goes on',
    FAULTS_MAX,
  ),
  cut: repeatable(
    'WHO@STAGE=TIME',
    timedFault,
    'like --kill, but the agent runs on, and its messages from and to other agents are dropped for TIME',
    FAULTS_MAX,
  ),
})
export const faultAndRestartFlags = {
  ...faultFlags('WHO'),
  backAfter: optional(
    'TIME',
    duration.refine((ms) => ms <= DAY_MS, 'must be at most 24h'),
    'restart each killed agent after this time; in a plan, it only takes part again with barrier.rejoin',
  ),
}
/** Returns the rules that refuse each planned fault together with this flag: a command must watch the faults that it has asked for. */
export const faultsExclude = <const Flag extends string>(flag: Flag) =>
  FAULT_KINDS.map((kind) => ({
    given: [kind],
    with: [flag],
    error: `--${kind}: cannot be combined with --attach or --detach`,
  }))
export const killRules = [
  { given: ['backAfter'], without: ['kill'], error: '--back-after: only works together with --kill' },
  ...faultsExclude('detach'),
] as const

// Hosts, Slurm and Kubernetes

const kubernetesName = z
  .string()
  .regex(/^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/, 'must be lower-case letters, digits, dots and dashes')
const userAndGroup = printedAs(
  z
    .string()
    .regex(/^[1-9][0-9]{0,9}(:[0-9]{1,10})?$/, 'must be a number above 0, or two numbers such as 1000:1000')
    .transform((text) => ({ uid: Number.parseInt(text, 10), gid: Number(text.replace(/^.*:/, '')) })),
  ({ uid, gid }) => `${uid}:${gid}`,
)
export const label = optional(
  'TEXT',
  z.string().max(200, 'must have at most 200 characters').regex(/\S/, 'must not be blank'),
  'a name for this configuration, such as "new disk"; "paceline report --compare" groups runs by it',
)
/** Of every command that starts agents for a plan: where they run, and the label of their run. */
export const hosts = {
  label,
  hosts: optional(
    'LIST',
    hostList,
    'run on these hosts over SSH: names, addresses or aliases, such as a,b or node[01-16] or user@host:port (default: this machine)',
    {
      otherNames: ['--warp-client', '--client'],
    },
  ),
  hostsFile: file('a hostfile with one host per line; MPI and PBS formats also work', {
    otherNames: ['--hostsfile', '--hostfile'],
    excludes: [{ flag: 'hosts', advice: 'Give one list of hosts' }],
  }),
  slurm: toggle('run one agent on each node of the current Slurm job, or of a new one'),
  nodes: optional(
    'N',
    count(AGENTS_MAX),
    "with --slurm: number of nodes (default: the whole current job; for a new job, the plan's number of agents, or 3)",
  ),
  kubernetes: toggle('run each agent in a pod, using your kubectl context; --agents sets the number of pods'),
  claim: optional('NAME', kubernetesName, 'with --kubernetes: an existing volume claim that all pods mount'),
  storageClass: optional('NAME', kubernetesName, 'with --kubernetes: make a volume of this class for each pod'),
  volumeSize: optional(
    'SIZE',
    size
      .refine((bytes) => bytes >= 1e6 && bytes <= 2 ** 52, 'must be between 1MB and 4PiB, such as 100Gi')
      .transform((bytes) => sizeText(bytes).replace(/B$/, '')),
    'with --storage-class: size of each volume (default: 20Gi)',
  ),
  mount: optional(
    'PATH',
    path.startsWith('/', 'must be a full path'),
    "with --kubernetes: where the pods mount the volume (default: /mnt/bench if it contains all the plan's folders, otherwise their common parent)",
  ),
  namespace: optional(
    'NAME',
    kubernetesName,
    'with --kubernetes: namespace of the pods (default: from the kubectl context)',
  ),
  image: optional('IMAGE', path, 'with --kubernetes: any image with glibc and sh (default: debian:12-slim)'),
  runAs: optional('UID[:GID]', userAndGroup, 'with --kubernetes: user of the pods (default: 1000)'),
  podTemplate: optional(
    'FILE',
    path,
    'with --kubernetes: YAML that is merged into each pod, such as resources and tolerations',
  ),
  detach: toggle('return once the run has started, and let it continue on the hosts'),
}
export const PORT_DEFAULT = 4001
export const port = flag(
  'PORT',
  count(65_535).prefault(`${PORT_DEFAULT}`),
  `TCP port that the agents use between these hosts (default: ${PORT_DEFAULT})`,
)
/**
 * Returns the rules about which flags for SSH hosts, Slurm and Kubernetes need or exclude each other. `sshFlags`: the command's further
 * flags that name hosts for SSH. `attach`: its flag for --attach, if it has one.
 */
export function hostRules<const K extends string>(sshFlags: readonly K[], attach: readonly K[] = []) {
  const ssh = ['hosts', 'hostsFile', ...sshFlags] as const
  const oneEach = "--hosts: can't be combined with --agents: each host has one agent"
  const chooseOneLauncher = 'choose one of --hosts, --slurm and --kubernetes'
  const volumes = ['claim', 'storageClass'] as const
  return [
    {
      given: ['detach'],
      without: [...ssh, ...attach, 'slurm', 'kubernetes'],
      error: '--detach needs --hosts, --slurm or --kubernetes',
    },
    { given: [...ssh, ...attach], with: ['agents'], error: oneEach },
    { given: ssh, with: ['slurm', 'kubernetes'], error: chooseOneLauncher },
    { given: ['slurm'], with: ['kubernetes'], error: chooseOneLauncher },
    { given: ['slurm'], with: ['agents'], error: '--slurm: each node has one agent; use --nodes instead of --agents' },
    httpExcludesDetach,
    { given: ['nodes'], without: ['slurm'], error: '--nodes needs --slurm' },
    {
      given: [...volumes, 'namespace', 'image', 'runAs'],
      without: ['kubernetes'],
      error: '--claim, --storage-class, --namespace, --image and --run-as need --kubernetes',
    },
    { given: ['podTemplate'], without: ['kubernetes'], error: '--pod-template needs --kubernetes' },
    { given: ['claim'], with: ['storageClass'], error: '--claim: cannot be combined with --storage-class' },
    { given: ['volumeSize'], without: ['storageClass'], error: '--volume-size needs --storage-class' },
    { given: ['mount'], without: volumes, error: '--mount needs --claim or --storage-class' },
  ] as const
}

/** Declares the last flags of a command that makes its own plan: where its agents run, and what they get. */
export const placementFlags = (helpOnAgents: string) => ({
  set: setForRequests,
  ...hosts,
  port,
  agents: agents(helpOnAgents),
  secretFile,
  envFile,
  endpoint,
  ...launchFlags,
})

// Notes in the help

export const exitCodes =
  'Exit codes: 0 completed; 1 aborted or failed; 2 bad usage or plan; 3 quorum lost; 4 no peer found, or busy ' +
  'with another plan; 5 excluded (node --once); 6 the agents cannot be reached any more; 7 an expectation of the ' +
  'plan is not met, or a promise is broken; 8 data was lost; 130 interrupted.'
export const planFile = 'PLAN.yaml is a file or a pipe; - is standard input.'
export const policies =
  'The barrier policy says when the agents go on after a stage: all_or_nothing (default) if all are ready, majority if more than half are, ' +
  'and best_effort with whoever is left. Choose it with "barrier: majority" in the plan, or with --set barrier=majority.'
export const ctrlC = 'The first Ctrl-C aborts the plan cleanly; the second quits at once.'
