/** Examines a host with one script before anything is started there. */

import { atMost } from '../../../shared/system/at-most.ts'
import { HostError } from '../../../shared/system/host-error.ts'
import { limitsIn, type ProcessLimits } from '../../../shared/system/process-limits.ts'
import { sshCommand } from '../ssh/route.ts'
import { type Host, type Input, type Output, outputOf, printedBy, whyFailed } from './host.ts'

export interface HostFacts {
  /** "linux-x64", or the system's own names. */
  readonly platform: string
  /** Addresses at which other hosts may reach it, the most likely one first. */
  readonly addresses: readonly string[]
  /** "glibc 2.36" or "musl"; null if the host doesn't say. */
  readonly libc: string | null
  /** The number of the user there. */
  readonly uid: string
  readonly isPortTaken: boolean
  /** A process of this user works in the folder of a peer, or one of another user is named like a peer. */
  readonly hasPeer: boolean
  readonly hasFio: boolean
  readonly hasGzip: boolean
  /** Which of the requested folders exist. */
  readonly folders: readonly string[]
  /** It is starting or shutting down, so its storage may not be mounted. */
  readonly isBetweenBoots: boolean
  readonly limits: ProcessLimits
  /** The size of the kernel's table of hosts in the same subnet. Infinite if the host doesn't say. */
  readonly neighborsMax: number
}

/** Containers usually don't have this file. */
export const NEIGHBORS_FILE = '/proc/sys/net/ipv4/neigh/default/gc_thresh3'

/** Defines `is_listening PORT`. The kernel writes ports in hex, and 0A is the state LISTEN. */
export const IS_LISTENING = `
is_listening() { grep -qs ":$(printf %04X "$1") [0:]* 0A " /proc/net/tcp /proc/net/tcp6; }
`

/** Prints `name value` lines for `readFacts`. `$1`: port, others: folders to look for. It only needs a POSIX shell and its usual tools. */
const SURVEY = `
${IS_LISTENING}
port=$1; shift
read -r line; echo "input $line"
echo "system $(uname -s) $(uname -m)"
echo "libc $(getconf GNU_LIBC_VERSION || ldd --version 2>&1 | head -n 1)"
echo "uid $(grep ^Uid: /proc/self/status | cut -f 3)"
for ip in $(echo "$SSH_CONNECTION" | cut -d' ' -f3) $(hostname -I 2> /dev/null); do echo "address $ip"; done
is_listening "$port" && echo 'taken yes'
ls -ln /proc/[0-9]*/cwd 2> /dev/null | grep -q '/runs/.*@.*Z@' && echo 'peer yes'
for name in $(grep -lsE 'MainThread|paceline|^node' /proc/[0-9]*/comm); do [ -e $name ] && [ ! -O $name ] && echo 'peer yes'; done
for tool in cat chmod cut df grep head ls mkdir mv rm sleep tail touch uname wc; do command -v $tool > /dev/null || echo "lacks $tool"; done
command -v fio > /dev/null && echo 'fio yes'
command -v gzip > /dev/null && echo 'gzip yes'
[ -e /run/nologin ] && echo 'nologin yes'
grep -s '^Max ' /proc/self/limits
echo "neighbors $(cat ${NEIGHBORS_FILE} 2> /dev/null)"
for folder; do [ -e "$folder" ] && echo "folder $folder"; done
exit 0
`

/** The script echoes this line, which proves that the program and the key can come on standard input. As a comment, it harms no shell. */
const TEST_INPUT = '# paceline'

const PLATFORMS: Readonly<Record<string, string>> = {
  'Linux x86_64': 'linux-x64',
  'Linux amd64': 'linux-x64',
  'Linux aarch64': 'linux-arm64',
  'Linux arm64': 'linux-arm64',
}

/** The values of the lines with this name. */
export type Answers = (name: string) => string[]

/** Runs a script that prints `name value` lines on a host. Throws a PacelineError `HOST_UNUSABLE` if it fails, hangs or prints nothing. */
export async function askHost(host: Host, script: string, args: readonly string[], input?: Input): Promise<Answers> {
  const output = await runCheck(host, script, args, input)
  if (output.code === 0 && output.stdout.length > 0) return answersIn(output.stdout.toString('utf8'))

  const what =
    output.code === 0 ? 'its login shell runs no commands' : `cannot run a shell script: ${whyFailed(output)}`
  throw new HostError('HOST_UNUSABLE', host.target, `${what}; check what "${sshCommand(host.target)} sh -c pwd" prints`)
}

/** Throws a PacelineError `HOST_UNUSABLE` if the script hangs. */
async function runCheck(host: Host, script: string, args: readonly string[], input?: Input): Promise<Output> {
  const child = host.start(script, args)
  const output = await atMost(host.checkMs, outputOf(child, input, printedBy(child)))
  if (output !== 'late') return output

  child.kill()
  throw new HostError('HOST_UNUSABLE', host.target, describeHang(host))
}

/** Returns the message, with advice, for a host on which a check got no answer in time. */
export function describeHang({ checkMs }: Host): string {
  const what = `a check got no answer for ${checkMs / 1000} s, so its home, its storage or its login shell may hang`
  return `${what}; check that "df" ends there, or set PACELINE_HOME there to a local folder`
}

function answersIn(text: string): Answers {
  const lines = text.split('\n')
  return (name) => lines.flatMap((line) => (line.startsWith(`${name} `) ? [line.slice(name.length + 1)] : []))
}

/** Collects a host's facts, also whether `port` is taken and which `folders` exist. Throws `HOST_UNUSABLE` if it can't run our scripts. */
export async function surveyHost(host: Host, port: number, folders: readonly string[]): Promise<HostFacts> {
  const valuesOf = await askHost(host, SURVEY, [String(port), ...folders], [Buffer.from(`${TEST_INPUT}\n`)])
  if (valuesOf('input')[0] !== TEST_INPUT) {
    const text = 'its login shell takes the input of commands; let files such as ~/.bashrc read only from a terminal'
    throw new HostError('HOST_UNUSABLE', host.target, text)
  }
  if (valuesOf('lacks').length > 0) {
    const text = `its shell doesn't find ${valuesOf('lacks').join(', ')}; install what is missing, or correct PATH there`
    throw new HostError('HOST_UNUSABLE', host.target, text)
  }

  const facts = readFacts(valuesOf)
  return host.addresses.length > 0 ? { ...facts, addresses: host.addresses } : facts
}

/** Prints the mount point of each argument, or of its nearest parent that exists. */
const MOUNTS = `
for place; do
  while [ ! -e "$place" ]; do place=\${place%/*}; place=\${place:-/}; done
  df -P "$place" | tail -n 1 | { read -r _ _ _ _ _ mount; echo "$mount"; }
done
`

/** Returns the mount points that hold these absolute paths on a host, each once. Throws a PacelineError `HOST_UNUSABLE`. */
export async function mountsOn(host: Host, places: readonly string[]): Promise<string[]> {
  if (places.length === 0) return []
  const output = await runCheck(host, MOUNTS, places)
  if (output.code !== 0) throw new HostError('HOST_UNUSABLE', host.target, whyFailed(output))
  const lines = output.stdout.toString('utf8').split('\n')
  return [...new Set(lines)].filter((line) => line.startsWith('/'))
}

function readFacts(valuesOf: Answers): HostFacts {
  const system = valuesOf('system')[0] ?? ''
  return {
    platform: PLATFORMS[system] ?? system,
    addresses: [...new Set(valuesOf('address'))].filter((ip) => ip !== '' && !isLoopback(ip)),
    libc: libcIn(valuesOf('libc')[0] ?? ''),
    uid: valuesOf('uid')[0] ?? '',
    isPortTaken: valuesOf('taken').length > 0,
    hasPeer: valuesOf('peer').length > 0,
    hasFio: valuesOf('fio').length > 0,
    hasGzip: valuesOf('gzip').length > 0,
    folders: valuesOf('folder'),
    isBetweenBoots: valuesOf('nologin').length > 0,
    limits: limitsIn(valuesOf('Max').join('\n')),
    neighborsMax: Number(valuesOf('neighbors')[0]) || Number.POSITIVE_INFINITY,
  }
}

/** `line`: from getconf or ldd. */
function libcIn(line: string): string | null {
  if (line.includes('musl')) return 'musl'
  const version = /libc.* (\d+\.\d+)[.\d]*$/i.exec(line)?.[1]
  return version === undefined ? null : `glibc ${version}`
}

function isLoopback(ip: string): boolean {
  return ip.startsWith('127.') || ip === '::1'
}
