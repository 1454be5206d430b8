/** The script that reads a server over SSH, and the parser of its replies. Pure. */

import { coresIn, disksIn, linksIn, tcpIn } from '../../../work/machines/proc.ts'
import type { LinkSample } from '../../../work/machines/sample.ts'
import { areOtherLinks, countedOnce, type DeviceFacts, FACTS_SCRIPT, factsIn } from '../../../work/machines/stacks.ts'
import type { Reply } from './source.ts'

const FILES = ['uptime', 'stat', 'diskstats', 'net/dev', 'net/snmp', 'sys/kernel/random/boot_id'] as const

/** `head` puts such a line before each file, so an empty file marks the end of a reply. */
export const REPLY_END = '==> /dev/null <==\n'

/**
 * Answers each line of its input with the counters, and the line "facts" also with what /sys says about the devices. A reading costs one
 * process. It ends when its input does, which also happens if the command is killed. `head` runs in the background, so that the shell
 * notices that even while a file hangs. The check of the parent protects a process that has got the same number since.
 */
export const READ_SCRIPT = `
exec 2> /dev/null
PATH=$PATH:/usr/bin:/bin LC_ALL=C reader=
export LC_ALL
command -v head > /dev/null || exit 127
while read -r request; do
  wait
  if [ "$request" = facts ]; then
    echo; echo '==> facts <=='
    ${FACTS_SCRIPT}
  fi
  echo
  head -n 9999999 ${FILES.map((file) => `/proc/${file}`).join(' ')} /dev/null &
  reader=$!
done
read -r pid name state parent rest < "/proc/$reader/stat" && [ "$parent" = $$ ] && kill -s KILL "$reader"
exit 0
`

export interface ShellReply extends Reply {
  /** Those of this reply, or else the earlier ones. */
  readonly facts: DeviceFacts | undefined
  /** The names of all disks and interfaces. If they change, the facts are out of date. */
  readonly devices: string
}

/** Parses one reply of `READ_SCRIPT`. It ignores what a login shell has printed before it. */
export function shellReplyIn(text: string, earlier: DeviceFacts | undefined): ShellReply {
  const sections = new Map<string, string>()
  const parts = text.split(/^==> (facts|\/proc\/[\w/]{1,40}) <==\n/m)
  for (let at = 1; at < parts.length; at += 2) sections.set(parts[at] ?? '', parts[at + 1] ?? '')
  const file = (name: (typeof FILES)[number]): string => sections.get(`/proc/${name}`) ?? ''

  const [links, disks] = [linksIn(file('net/dev')), disksIn(file('diskstats'))]
  const facts = sections.has('facts') ? factsAbout(links, sections.get('facts') ?? '') : earlier
  const all = { atSeconds: 0, cores: coresIn(file('stat')), links, tcp: tcpIn(file('net/snmp')), disks }
  return {
    ...countedOnce(all, facts),
    atSeconds: Number(/^\d{1,12}\.\d+/.exec(file('uptime'))?.[0]) || undefined,
    bootId: /^\S{1,64}/.exec(file('sys/kernel/random/boot_id'))?.[0],
    bytes: text.length,
    facts,
    devices: [...links, ...disks].map(({ name }) => name).join(' '),
  }
}

/** A shell in a network namespace may have the /sys of its host, which says nothing about its own interfaces. */
function factsAbout(links: readonly LinkSample[], text: string): DeviceFacts {
  const facts = factsIn(text)
  const areOthers = areOtherLinks(new Set(links.map(({ name }) => name)), new Set(facts.linkKinds.keys()), facts)
  return areOthers ? { ...facts, linkKinds: new Map(), speeds: new Map() } : facts
}
