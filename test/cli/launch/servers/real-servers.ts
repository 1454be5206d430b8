/** Real SSH servers and node_exporters on loopback, for `--servers`. They serve made-up counters, or those of this machine. */

import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { orElse } from '../../../../src/shared/io-errors.ts'
import { MadeUpMachine, type MadeUpWork } from './made-up-machine.ts'

const SSHD = '/usr/sbin/sshd'
const EXPORTER = 'prometheus-node-exporter'

export const hasExporter = spawnSync(EXPORTER, ['--version']).status === 0
/** Each SSH server has its own mounts, which takes root. */
export const hasSshd = existsSync(SSHD) && process.getuid?.() === 0 && spawnSync('unshare', ['-m', 'true']).status === 0

/** The SSH servers only know this user, who isn't root and may write nowhere in the home. */
const USER = { name: 'reader', uid: 54_321 }

/** `$1`: the folder of all servers, `$2`: the port, `$3` and `$4`: a made-up /proc and /sys, or "". Only this server sees these mounts. */
const START_SSHD = `
mount --bind "$1/passwd" /etc/passwd || exit 1
if [ -n "$3" ]; then mount --bind "$4" /sys && mount --bind "$3" /proc || exit 1; fi
exec ${SSHD} -D -e -f "$1/sshd_config" -p "$2"
`

/** Only these have made-up counters. Without `netlink`, the interfaces come from /proc too. */
const MADE_UP_COLLECTORS = [
  '--collector.disable-defaults',
  ...['cpu', 'diskstats', 'netdev', 'netclass', 'netstat', 'stat', 'time'].map((name) => `--collector.${name}`),
  '--no-collector.netdev.netlink',
]

/** Empty if the process has ended. */
const mountsOf = (pid: number | string): string => orElse(() => readlinkSync(`/proc/${pid}/ns/mnt`), '')

/** An SSH server or a node_exporter. */
export class RealServer {
  /** For `--servers`. */
  readonly address: string
  readonly #folder: string
  readonly #start: () => ChildProcess
  #process: ChildProcess | null = null
  /** What it has logged. */
  log = ''

  constructor(address: string, folder: string, start: () => ChildProcess) {
    this.#folder = folder
    this.address = address
    this.#start = start
  }

  get pid(): number {
    return this.#process?.pid ?? Number.NaN
  }

  get #hasOwnMounts(): boolean {
    return mountsOf(this.pid) !== mountsOf(process.pid)
  }

  /** Resolves once it listens. After `powerOff`, it has the same port again. */
  async boot(): Promise<this> {
    const server = this.#start()
    this.#process = server
    let said = ''
    await new Promise<void>((resolve, reject) => {
      server.stderr?.setEncoding('utf8').on('data', (text: string) => {
        this.log += text
        said += text
        if (/listening on/i.test(said)) resolve()
      })
      server.once('exit', () => reject(new Error(`${this.address} has ended: ${said}`)))
    })
    return this
  }

  /** It and all that it has started, also processes that have lost their parent. */
  processes(): { readonly pid: number; readonly command: string }[] {
    const own = mountsOf(this.pid)
    if (own === '') return []

    const pids = this.#hasOwnMounts ? readdirSync('/proc') : [String(this.pid)]
    return pids
      .filter((pid) => /^\d+$/.test(pid) && mountsOf(pid) === own)
      .map((pid) => ({ pid: Number(pid), command: orElse(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8'), '') }))
  }

  /** Covers a file in the mounts of this SSH server alone. A reader of the pipe waits forever. */
  replace(file: string, cover: 'a pipe' | 'endless zeros'): void {
    if (!this.#hasOwnMounts) throw new Error(`${this.address} has the mounts of this machine`)
    const pipe = path.join(this.#folder, `pipe-${this.pid}`)
    if (cover === 'a pipe') execFileSync('mkfifo', [pipe])
    execFileSync('nsenter', [
      `--mount=/proc/${this.pid}/ns/mnt`,
      'mount',
      '--bind',
      cover === 'a pipe' ? pipe : '/dev/zero',
      file,
    ])
  }

  /** With SIGSTOP it hangs, and with SIGCONT it goes on. */
  signal(signal: NodeJS.Signals): void {
    for (const { pid } of this.processes()) orElse(() => process.kill(pid, signal), false)
  }

  async powerOff(): Promise<void> {
    const server = this.#process
    if (server === null || server.exitCode !== null || server.signalCode !== null) return
    this.signal('SIGKILL')
    await once(server, 'exit')
  }
}

export class RealServers implements AsyncDisposable {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'pl-servers-'))
  /** With these variables, `ssh` knows the servers by their names. */
  readonly env: NodeJS.ProcessEnv = { PATH: `${this.folder}/bin:${process.env.PATH}` }
  readonly #servers: RealServer[] = []
  readonly #machines: MadeUpMachine[] = []

  machine(work?: MadeUpWork): MadeUpMachine {
    const machine = new MadeUpMachine(path.join(this.folder, `machine-${this.#machines.length}`), work)
    this.#machines.push(machine)
    return machine
  }

  /** Starts a node_exporter, whose name in the results is 127.0.0.1, or 127.0.0.1:PORT beside others. Null: this machine's counters. */
  async exporter(machine: MadeUpMachine | null): Promise<RealServer> {
    const at = `127.0.0.1:${await freePort()}`
    const madeUp = machine && [`--path.procfs=${machine.proc}`, `--path.sysfs=${machine.sys}`, ...MADE_UP_COLLECTORS]
    const flags = [`--web.listen-address=${at}`, ...(madeUp ?? [])]
    return await this.#boot(`http://${at}/metrics`, EXPORTER, flags)
  }

  /** Starts an SSH server that `ssh NAME` reaches with `env`. Null: this machine's counters. */
  async ssh(name: string, machine: MadeUpMachine | null): Promise<RealServer> {
    if (!existsSync(path.join(this.folder, 'key'))) this.#setUpSsh()

    const port = String(await freePort())
    appendFileSync(path.join(this.folder, 'ssh_config'), `Host ${name}\n  HostName 127.0.0.1\n  Port ${port}\n`)
    const words = ['-m', 'sh', '-c', START_SSHD, 'sh', this.folder, port, machine?.proc ?? '', machine?.sys ?? '']
    return await this.#boot(name, 'unshare', words)
  }

  async #boot(address: string, program: string, words: readonly string[]): Promise<RealServer> {
    const server = new RealServer(address, this.folder, () =>
      spawn(program, words, { stdio: ['ignore', 'ignore', 'pipe'] }),
    )
    this.#servers.push(server)
    return await server.boot()
  }

  #setUpSsh(): void {
    const { folder } = this
    const write = (name: string, lines: readonly string[], mode = 0o644): void =>
      writeFileSync(path.join(folder, name), `${lines.join('\n')}\n`, { mode })
    chmodSync(folder, 0o755)
    for (const one of ['/run/sshd', `${folder}/bin`, `${folder}/home`]) mkdirSync(one, { recursive: true })
    for (const name of ['key', 'host'])
      execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', `${folder}/${name}`])

    const user = `${USER.name}:*:${USER.uid}:${USER.uid}::${folder}/home:/bin/bash`
    write('passwd', [readFileSync('/etc/passwd', 'utf8').trim(), user])
    // Its last line has no end, like a title for the window.
    write('home/.bashrc', ["printf 'cpu99 1 2 3 4\\nWelcome: '"])
    write('sshd_config', [
      ...['ListenAddress 127.0.0.1', `HostKey ${folder}/host`, `AuthorizedKeysFile ${folder}/key.pub`],
      ...[`AllowUsers ${USER.name}`, 'StrictModes no', 'UsePAM no', 'PidFile none', 'MaxStartups 200'],
    ])
    write('ssh_config', [
      ...[`User ${USER.name}`, `IdentityFile ${folder}/key`],
      ...['StrictHostKeyChecking no', `UserKnownHostsFile ${folder}/known`],
    ])
    write('bin/ssh', ['#!/bin/sh', `exec /usr/bin/ssh -F '${folder}/ssh_config' "$@"`], 0o755)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.powerOff()))
    for (const machine of this.#machines) machine[Symbol.dispose]()
    rmSync(this.folder, { recursive: true, force: true })
  }
}

/** Neither program says which port it got for port 0. */
export async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}
