/** The commands that run each module which is only loaded on demand. test/on-demand.test.ts fails if a module is missing here. */

/** Those that the runs of credentials.ts load. */
export const LOADED_FOR_CREDENTIALS = [
  ...['s3', 'azure', 'google'].map((service) => `io/stores/${service}/mod.ts`),
  ...['ini', 'http', 'web-identity'].map((source) => `@aws-sdk/credential-provider-${source}`),
  '@smithy/credential-provider-imds',
  '@azure/identity',
]

export interface Use {
  /** For sh. It finds the files of `FILES`, and the bucket `bucket` at the endpoint of S3. */
  readonly script: string
  readonly prints: RegExp
  /** Paths below src, and packages. */
  readonly loads: readonly string[]
}

const REFUSE = '#!/bin/sh\necho "the mock refuses" >&2\nexit 1\n'
const PUTS = 'type: hybrid, expected_tasks: 4, workload: [{ op: put, path: new/, size: 4KiB, sync: true }]'

/** test/hosts and test/clusters run the launchers with their real programs. */
export const FILES: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    ['ssh', 'kubectl', 'salloc', 'scontrol', 'squeue', 'scancel'].map((name) => [`bin/${name}`, REFUSE]),
  ),
  'null.yaml': 'target: null://x/\nstages: [{ type: hybrid, expected_tasks: 4, workload: [{ op: put, size: 1 }] }]',
  'limits.yaml': `target: file:///TARGET\nconcurrency: 1\nstages: [{ ${PUTS}, expect: { errors_below: 1% } }, { type: cleanup }]`,
  'twice.yaml': `target: null://x/
stages: [{ name: a, type: custom, command: echo }, { name: b, type: custom, command: sh, args: [-c, "cat $HOME/mended"] }]`,
  'log.csv': 'op,file,start,bytes\nPUT,null://x/a,2026-01-01T12:00:00Z,1\n',
}

const commands = (...names: string[]): string[] => names.map((name) => `cli/commands/${name}.ts`)
const launch = (...names: string[]): string[] => names.map((name) => `cli/launch/${name}.ts`)

/** For commands that listen on all interfaces, or send multicasts. */
const onlyOnLoopback = (script: string): string => `unshare -rn sh -c 'ip link set lo up; ${script}'`

const TASK =
  'SLURM_JOB_ID=1 SLURM_STEP_ID=0 SLURM_STEP_NODELIST=localhost SLURM_NODEID=0 SLURM_LOCALID=0 SLURM_PROCID=0 SLURM_STEP_NUM_TASKS=2'
const VERDICT = /PASSED|DOUBTFUL/

export const USES: readonly Use[] = [
  { script: 'paceline --help', prints: /accept/, loads: ['cli/arguments/help.ts'] },
  { script: 'paceline --version', prints: /^\d+\.\d+/, loads: ['shared/system/version.ts'] },
  { script: 'paceline completion bash', prints: /complete /, loads: ['cli/arguments/completion/mod.ts'] },
  { script: 'paceline validate null.yaml', prints: /hybrid/, loads: commands('validate', 'fio-options') },
  {
    script: 'paceline run null.yaml --concurrency 3',
    prints: /use --set concurrency=3/,
    loads: commands('flag-advice'),
  },
  {
    // The opening of the pipe waits for the command, which then waits for its plan.
    script: 'mkfifo waits; paceline run waits & exec 3> waits; kill $!; wait',
    prints: /Stopped by a signal/,
    loads: ['cli/session/ending.ts'],
  },
  { script: 'paceline meet group hello --size 1', prints: /"hello"/, loads: commands('meet') },
  {
    script: 'paceline load . put get --once --count 16 --size 4k',
    prints: VERDICT,
    loads: [
      ...commands('load/load', 'load/fio/offer', 'local-agent'),
      'cli/arguments/command-table.ts',
      'io/mod.ts',
      'plan/mod.ts',
    ],
  },
  { script: 'paceline replay log.csv --agents 1', prints: VERDICT, loads: commands('replay') },
  {
    script: 'mkdir app; paceline capture --in app --out app.log -- touch app/a; paceline replay app.log --target app',
    prints: /Captured \d+ operations.*(PASSED|DOUBTFUL)/s,
    loads: commands('capture/capture'),
  },
  {
    script: 'paceline accept . --for limits.yaml --agents 1',
    prints: /errors below.*ACCEPTED/s,
    loads: commands('accept'),
  },
  {
    script: 'paceline profile /mnt/x --hosts a',
    prints: /the mock refuses/,
    loads: [...commands('profile/profile'), ...launch('ssh/maker', 'remote/run-hosts')],
  },
  {
    script: 'paceline diagnose /mnt/x --slurm',
    prints: /the mock refuses/,
    loads: [...commands('diagnose'), ...launch('slurm/maker')],
  },
  {
    script: 'paceline run null.yaml --kubernetes',
    prints: /the mock refuses/,
    loads: launch('launch', 'launchers', 'kubernetes/maker'),
  },
  {
    script: 'paceline run null.yaml --servers a',
    prints: /the mock refuses/,
    loads: launch('servers/open-servers'),
  },
  {
    script: 'paceline run --attach old --hosts a',
    prints: /the mock refuses/,
    loads: launch('remote/attach-hosts', 'remote/find-run'),
  },
  {
    script: 'paceline abort --run-id old --hosts a',
    prints: /the mock refuses/,
    loads: launch('remote/abort-run', 'remote/name-runs'),
  },
  {
    script: `(echo '{"type":"look","folder":"./none"}'; until [ -s answer ]; do sleep 0.1; done) | paceline on-host > answer; cat answer`,
    prints: /"state":"gone"/,
    loads: launch('remote/helper/serve'),
  },
  { script: onlyOnLoopback(`${TASK} paceline run null.yaml`), prints: VERDICT, loads: launch('slurm/slurm-task') },
  {
    script: 'paceline run twice.yaml --agents 1; touch mended; paceline run --resume results/local-*',
    prints: /FAILED.*(PASSED|DOUBTFUL)/s,
    loads: launch('resume'),
  },
  { script: 'paceline verify . --on-host', prints: /uses this flag/, loads: launch('ssh/audit-hosts') },
  {
    script: 'paceline check s3://bucket/x --promises atomic_replace --duration 2s --agents 2',
    prints: /atomic_replace.*rounds?/s,
    loads: [
      ...commands('check'),
      'io/kinds/consistency/access/objects.ts',
      'io/stores/http/client.ts',
      'io/stores/http/listing-lag.ts',
      'io/stores/http/probe.ts',
    ],
  },
  {
    script: `echo "{ target: $PWD/data, concurrency: 1, stages: [{ type: integrity, objects: 20, duration: 1s }, { type: consistency, duration: 1s }] }" > files.yaml
      paceline run files.yaml --agents 2; paceline report results/local-* && paceline verify results/local-* && echo verified
      rm results/local-*/plan.yaml; paceline report results/local-* | grep UNFINISHED`,
    // The last words depend on the verdict, and that on how many rounds fit into one second.
    prints: /flock.*^verified$.*(as stored|stored verdict)/ms,
    loads: [
      ...commands('report', 'verify'),
      ...launch('local/run-local'),
      'results/folder/plan-outline.ts',
      'results/folder/migrations/plan.ts',
    ],
  },
  {
    script: onlyOnLoopback(`paceline keygen key; run="--run-id one --secret-file key"
      OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:4318 timeout 120 paceline node $run --once --http 127.0.0.1:0 &
      paceline status $run --wait 60 && paceline abort $run --wait 60 && paceline submit null.yaml $run --wait 60 --out own && wait $! && echo ended`),
    prints: /^ended$/m,
    loads: [
      ...commands('keygen', 'node', 'status', 'abort', 'submit'),
      'mesh/mod.ts',
      'agent/live/mod.ts',
      'agent/tracing/otlp.ts',
      'multicast-dns',
    ],
  },
]
