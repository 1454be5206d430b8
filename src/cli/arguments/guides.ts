/** What a new user reads first about each command: its examples and its usual flags. */

import type { Command, Options } from './command-table.ts'

/** `words`: what follows the command's name, as a shell takes it. */
export type Example = readonly [purpose: string, words: string]

interface Guide<Name extends Command['name']> {
  readonly examples: readonly Example[]
  /** The usual flags, in the order of the help. They follow the flags whose rows name that group. */
  readonly usual: readonly (keyof Options<Name>)[]
}

/** The top of `paceline --help`. Here, `words` begin with the command. */
export const FIRST_STEPS: readonly Example[] = [
  ['How fast is this folder? It takes about a minute', 'profile /mnt/bench'],
  ['Your own load, at three queue depths', 'load /mnt/bench randread --block-size 4k --concurrency 1,8,64'],
  ['A bucket, from three hosts over SSH', 'load s3://bench put get --hosts a,b,c --env-file keys.env'],
]

/** The commands in groups. Those whose names sound alike have the question that they answer. */
export const OVERVIEW: Readonly<Record<string, { readonly [Name in Command['name']]?: string | null }>> = {
  Measure: { profile: null, load: null, run: null, capture: null, replay: null, report: null },
  'Answer a question': {
    check: 'Is this storage safe to share?',
    diagnose: 'Why is it slow?',
    accept: 'Is it good enough?',
    validate: 'Is my plan right?',
    verify: 'Was data lost?',
  },
  'Control agents yourself': { node: null, submit: null, status: null, abort: null },
  Other: { meet: null, keygen: null, completion: null },
}

export const GUIDES: { readonly [Name in Command['name']]: Guide<Name> } = {
  run: {
    examples: [
      ['A plan, with one agent on this machine', 'plan.yaml'],
      ['The same plan on three hosts, over SSH', 'plan.yaml --hosts a,b,c'],
      ['The same plan for 10 s, on another bucket', 'plan.yaml --set duration=10s --set target=s3://other/test/'],
    ],
    usual: ['agents', 'hosts', 'set'],
  },
  load: {
    examples: [
      ['Random reads of 4 KiB at three queue depths', '/mnt/bench randread --block-size 4k --concurrency 1,8,64'],
      ['Create 2,048 files, and read each once', '/mnt/bench put get --count 2048 --size 32k --once'],
      [
        'Write and read 8 files on two hosts with local disks',
        '/mnt/local write read --size 1g --count 8 --concurrency 4 --once --hosts a,b --not-shared',
      ],
      [
        'A mix on a raw device, whose data is lost',
        '/dev/sdX randread:70,randwrite:30 --block-size 16k --allow /dev/sdX',
      ],
      ["warp's mix", 's3://bench get:45,stat:30,put:15,delete:10 --size 4k --endpoint http://127.0.0.1:9000'],
      [
        'Fill a new bucket with MD5, and keep the data',
        's3://new put --size 32m --duration 5m --no-cleanup --set create_bucket=true --set checksum=md5',
      ],
      [
        'Three sizes in parts, through four gateways',
        "s3://bench put get --size 16m,64m,256m --set part_size=8MiB --endpoint 'http://gw[1-4]:9000'",
      ],
      [
        'The latency of ranges in one large object',
        's3://bench randread --size 1g --count 1 --concurrency 1 --block-size 4k,64k,1m,4m',
      ],
      [
        'Get each object that is there once, for at most a minute',
        's3://bench/data get --existing --once --duration 1m',
      ],
    ],
    usual: ['hosts', 'notShared'],
  },
  profile: {
    examples: [
      ['How fast is this folder?', '/mnt/bench'],
      ['A bucket on your own server', 's3://bucket/test --endpoint http://127.0.0.1:9000'],
      [
        'Random reads of 8 KiB at depth 64 on three hosts',
        '/mnt/bench --only random-read --block-size 8KiB --concurrency 64 --hosts a,b,c',
      ],
    ],
    usual: ['time', 'size', 'only', 'blockSize', 'concurrency', 'hosts', 'agents'],
  },
  check: {
    examples: [
      ['A shared folder, between three hosts', '/mnt/shared --hosts a,b,c'],
      ['Does a listing show each new object?', 's3://bucket/test --promises list_after_write'],
      ['A bucket that demands encryption', 's3://bucket/test --set encryption=sse-kms'],
    ],
    usual: ['hosts', 'agents', 'promises', 'duration'],
  },
  diagnose: {
    examples: [
      ['Is one of three hosts slow?', '/mnt/shared --hosts a,b,c'],
      ['Is one of two gateways slow?', 's3://gw1:9000/bucket s3://gw2:9000/bucket --hosts a,b,c'],
    ],
    usual: ['hosts', 'agents', 'time', 'blockSize', 'concurrency'],
  },
  accept: {
    examples: [
      ['Which requirements come with Paceline?', '--list'],
      ['Is this folder fast enough for etcd?', '/mnt/data --for etcd'],
      [
        'Your own limits on three hosts, with a file for CI',
        '/mnt/shared --for plan.yaml --hosts a,b,c --junit junit.xml',
      ],
    ],
    usual: ['for', 'list', 'hosts', 'agents'],
  },
  capture: {
    examples: [
      ['What a job does in its folder', '--in /var/lib/app --out app.log -- ./nightly-job'],
      ['A database, until you press Ctrl-C', '--in /srv/db --out db.log -- postgres -D /srv/db'],
    ],
    usual: ['in', 'out'],
  },
  replay: {
    examples: [
      ['A captured program on other storage', 'app.log --target /mnt/bench'],
      ['How many of them that storage can carry', 'app.log --target /mnt/bench --copies 1,10,100 --hosts a,b,c'],
      ["A server's access log, on a bucket", 'access.log --target s3://bucket/test/ --put-size 1MiB'],
    ],
    usual: ['target', 'copies', 'existing', 'putSize', 'from', 'speed', 'concurrency', 'agents', 'hosts'],
  },
  node: {
    examples: [
      ['An agent that finds the others on this machine', '--run-id demo --allow /mnt/bench'],
      [
        'An agent that joins one on another host',
        '--run-id demo --allow /mnt/bench --secret-file mesh.key --listen 0.0.0.0:4001 --join host1:4001',
      ],
    ],
    usual: ['runId', 'name', 'listen', 'join', 'secretFile', 'allow', 'once'],
  },
  submit: {
    examples: [
      ['Give a plan to three nodes on this machine', 'plan.yaml --run-id demo --agents 3'],
      ['Give it to nodes on other hosts', 'plan.yaml --run-id demo --peer host1:4001 --secret-file mesh.key'],
      ['Follow the plan that is running', '--run-id demo --attach'],
    ],
    usual: ['runId', 'agents', 'set', 'detach', 'attach'],
  },
  status: {
    examples: [
      ['A run on this machine', '--run-id demo'],
      ['Nodes on other hosts', '--run-id demo --peer host1:4001 --secret-file mesh.key'],
    ],
    usual: ['runId', 'verbose', 'untilAllBack', 'json'],
  },
  abort: {
    examples: [
      ['A run that this machine has started', '--run-id demo --reason maintenance'],
      ['A run that another machine has started over SSH', '--run-id demo --hosts a,b,c'],
      ['Nodes on other hosts', '--run-id demo --peer host1:4001 --secret-file mesh.key'],
    ],
    usual: ['runId', 'hosts', 'reason', 'json'],
  },
  validate: {
    examples: [
      ['What would this plan do?', 'plan.yaml'],
      ['The same with 16 agents at depth 64', 'plan.yaml --agents 16 --set concurrency=64'],
    ],
    usual: ['agents', 'set', 'json'],
  },
  report: {
    examples: [
      ['Show the results of a run again', 'results/monday'],
      ['The figures of its second hour', 'results/monday --window 1h..2h'],
      ['Which of these runs or labels is faster?', '--compare results/monday results/tuesday'],
    ],
    usual: ['window', 'compare', 'baseline', 'csv', 'failAbove', 'record'],
  },
  verify: {
    examples: [
      ['Is everything still there, such as after a power cut?', 'results/monday'],
      ['Does a replica have it too?', 'results/monday --target s3://replica/test/'],
    ],
    usual: ['target', 'hosts', 'hostsFile', 'wait', 'json'],
  },
  meet: {
    examples: [
      ['Wait until three scripts on this machine are here', 'ready --size 3'],
      ['Tell the others a port, and wait for at most 60 s', 'ports 8080 --size 3 --timeout 60'],
    ],
    usual: ['size', 'name', 'timeout'],
  },
  keygen: {
    examples: [
      ['Write a key for --secret-file', 'mesh.key'],
      ['Print a key', ''],
    ],
    usual: [],
  },
  completion: {
    examples: [
      ['Print the script for bash', 'bash'],
      ['Print the script for fish', 'fish'],
    ],
    usual: [],
  },
}
