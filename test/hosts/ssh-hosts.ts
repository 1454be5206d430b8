/** Hosts with an SSH server and a few small programs, and a machine that reaches them only through SSH. */

import { type ChildProcess, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { chmod, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Family, type Host, HostNetwork, whyNoNamespaces } from './netns.ts'

const SSHD = '/usr/sbin/sshd'
/** All that Paceline needs on a host. */
const PROGRAMS = 'sh cat chmod cut df grep gzip head ls mkdir mv rm sleep tail touch uname wc'.split(' ')

/** Why such hosts can't be created here, or null. */
export function whyNoSsh(): string | null {
  return existsSync(SSHD) ? whyNoNamespaces() : 'there is no SSH server (Debian: openssh-server)'
}

export interface Ended {
  readonly code: number | null
  readonly text: string
}

export interface Running {
  readonly child: ChildProcess
  readonly ended: Promise<Ended>
  /** What it has printed so far. */
  text(): string
}

export interface HostOptions {
  /** Room in its home, MiB; by default as much as here. */
  readonly homeMiB?: number
  /** Has the home of this host, which is listed before it. */
  readonly homeOf?: string
}

/**
 * `$1`: home, `$2`: temp folder, `$3`: room in the home or "", `$4`: host name. Only this host sees these mounts, and they end with
 * it. A host with little room has /var/tmp on the disk of its home; the others share this machine's.
 */
const START_SERVER = `
home=$1
hostname "$4" || exit 1
if [ -n "$3" ]; then home=/mnt && mount -t tmpfs -o "size=$3m" home /mnt && cp -r "$1/." /mnt || exit 1; fi
if [ -n "$3" ]; then mount --bind "$home/.server/var" /var/tmp || exit 1; fi
mount --bind "$home" /root && mount --bind "$2" /tmp && exec ${SSHD} -D -e -f /root/.server/config
`

const SERVER_CONFIG = `
Port 22
HostKey /root/.server/key
AuthorizedKeysFile /root/.ssh/authorized_keys
PermitRootLogin yes
StrictModes no
UsePAM no
PidFile none
SetEnv PATH=/root/.server/bin
`

/** What the login shell prints before any command. Its last line has no end, like a title for the window. */
const GREETING = "printf 'home /\\nalive\\ntaken yes\\nWelcome: '\n"

export class SshHosts implements AsyncDisposable {
  readonly net: HostNetwork
  readonly folder: string
  readonly #servers = new Map<string, ChildProcess>()
  readonly #options: Readonly<Record<string, HostOptions>>

  private constructor(net: HostNetwork, folder: string, options: Readonly<Record<string, HostOptions>>) {
    this.net = net
    this.#options = options
    this.folder = folder
  }

  /** `options`: of the hosts that aren't like the others, by name. */
  static async create(
    count: number,
    options: Readonly<Record<string, HostOptions>> = {},
    family: Family = 'ipv4',
  ): Promise<SshHosts> {
    const net = HostNetwork.create({ hosts: count, family })
    const set = new SshHosts(net, await mkdtemp(path.join(tmpdir(), 'pl-ssh-hosts-')), options)
    mkdirSync('/run/sshd', { recursive: true })
    for (const name of ['key', 'server']) {
      spawnSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path.join(set.folder, name)])
    }
    const aliases = net.hosts.map((host) => `Host ${host.name}\n  HostName ${host.address}\n`)
    const usual = `Host *\n  User root\n  IdentityFile ${set.folder}/key\n  StrictHostKeyChecking no\n  UserKnownHostsFile ${set.folder}/known\n`
    await writeFile(path.join(set.folder, 'client'), aliases.join('') + usual)
    const ssh = path.join(set.folder, 'bin', 'ssh')
    mkdirSync(path.dirname(ssh))
    mkdirSync(path.join(set.folder, 't'))
    await writeFile(ssh, `#!/bin/sh\nexec /usr/bin/ssh -F '${set.folder}/client' "$@"\n`)
    await chmod(ssh, 0o755)
    for (const host of net.hosts) {
      await set.#install(host)
      await set.boot(host)
    }
    return set
  }

  async #install(host: Host): Promise<void> {
    const { homeOf } = this.#options[host.name] ?? {}
    const home = this.homeOf(host)
    const programs = path.join(home, '.server', 'bin')
    for (const folder of [programs, path.join(home, '.server', 'var'), path.join(home, '.ssh')])
      mkdirSync(folder, { recursive: true })
    if (homeOf === undefined) {
      for (const name of PROGRAMS) await symlink(`/bin/${name}`, path.join(programs, name))
      await writeFile(path.join(home, '.bashrc'), GREETING)
      await writeFile(path.join(home, '.server', 'config'), SERVER_CONFIG)
      await writeFile(path.join(home, '.server', 'key'), readFileSync(path.join(this.folder, 'server')), {
        mode: 0o600,
      })
      await writeFile(path.join(home, '.ssh', 'authorized_keys'), readFileSync(path.join(this.folder, 'key.pub')))
    }
  }

  /** Kills all processes of a host, also its SSH server, and empties its temp folder. */
  powerOff(host: Host): void {
    const { stdout } = spawnSync('ip', ['netns', 'pids', host.namespace], { encoding: 'utf8' })
    const pids = stdout.split('\n').filter(Boolean)
    // None of them may notice the end of another.
    for (const signal of ['STOP', 'KILL']) spawnSync('sh', ['-c', `kill -s ${signal} "$@"`, 'sh', ...pids])
    rmSync(path.join(this.folder, 'temp', host.name), { recursive: true, maxRetries: 5 })
  }

  /** Resolves once its server answers. */
  async boot(host: Host): Promise<void> {
    const { homeMiB } = this.#options[host.name] ?? {}
    const [home, temp] = [this.homeOf(host), path.join(this.folder, 'temp', host.name)]
    await mkdir(temp, { recursive: true })
    // Its last server may still hold the port.
    while (this.#servers.get(host.name)?.signalCode === null) await sleep(10)
    const room = homeMiB === undefined ? '' : String(homeMiB)
    const args = ['-u', 'sh', '-c', START_SERVER, 'sh', home, temp, room, host.name]
    const server = this.net.spawn(host, 'unshare', args, { stdio: ['ignore', 'ignore', 'pipe'] })
    this.#servers.set(host.name, server)
    let words = ''
    await new Promise<void>((resolve, reject) => {
      server.stderr?.setEncoding('utf8').on('data', (text: string) => {
        words += text
        if (words.includes('listening')) resolve()
      })
      server.once('exit', () => reject(new Error(`No SSH server on ${host.name}: ${words}`)))
    })
  }

  homeOf(host: Host): string {
    return path.join(this.folder, 'homes', this.#options[host.name]?.homeOf ?? host.name)
  }

  /** Runs a Paceline command on the user's machine. `program` is the executable, or Node with a script. */
  start(program: readonly string[], args: readonly string[]): Running {
    const env = {
      ...process.env,
      PATH: `${path.join(this.folder, 'bin')}:${process.env.PATH}`,
      XDG_CACHE_HOME: path.join(this.folder, 'laptop'),
      // A killed command leaves an empty folder there. The path of a socket must be short.
      TMPDIR: path.join(this.folder, 't'),
    }
    const [file = '', ...words] = program
    const child = this.net.spawn(this.net.hub, file, [...words, ...args], {
      cwd: this.folder,
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    })
    return watch(child)
  }

  /** Processes on a host, except for its SSH server. */
  processesOn(host: Host): number[] {
    const { stdout } = spawnSync('ip', ['netns', 'pids', host.namespace], { encoding: 'utf8' })
    return stdout
      .split('\n')
      .filter((pid) => pid !== '' && !/^$|sshd/.test(commandOf(pid)))
      .map(Number)
  }

  /** Folders of runs. */
  runsOn(host: Host): string[] {
    const runs = path.join(this.homeOf(host), '.cache', 'paceline', 'runs')
    return existsSync(runs) ? readdirSync(runs) : []
  }

  /** Files in the home and the temp folder of a host that contain a run's key. */
  keysOn(host: Host): string[] {
    const folders = [
      path.join(this.homeOf(host), '.cache', 'paceline', 'runs'),
      path.join(this.folder, 'temp', host.name),
    ]
    const there = folders.filter((folder) => existsSync(folder))
    return spawnSync('grep', ['-rlF', '/key/swarm/psk/', ...there], { encoding: 'utf8' })
      .stdout.split('\n')
      .filter(Boolean)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const host of this.net.hosts) for (const pid of this.processesOn(host)) process.kill(pid, 'SIGKILL')
    await this.net[Symbol.asyncDispose]()
    await rm(this.folder, { recursive: true, force: true })
  }
}

/** '' if it has ended. */
function commandOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8')
  } catch {
    return ''
  }
}

/** Collects all that a process prints. */
export function watch(child: ChildProcess): Running {
  let text = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream?.setEncoding('utf8').on('data', (more: string) => {
      text += more
    })
  }
  const ended = new Promise<Ended>((resolve) => child.once('close', (code) => resolve({ code, text })))
  return { child, ended, text: () => text }
}
