/** A machine's sample as one short text without commas, tabs or quotes, for the rows and the progress of agents. */

import { COUNTERS } from './reading.ts'
import type { CpuSample, DiskSample, LinkSample, MachineSample, NfsSample, TcpSample } from './sample.ts'

/** A later release may tell more devices apart. */
const PARTS_MAX = 64
const NAME_CHARS_MAX = 64

/** Three digits keep an amount within 0.5 %. Further digits don't compress, and rows have a budget. */
function short(amount: number): string {
  const zeros = amount < 1 ? -3 : Math.floor(Math.log10(amount)) - 2
  if (zeros < 0) return String(Math.round(amount * 10 ** -zeros) / 10 ** -zeros)

  const digits = Math.round(amount / 10 ** zeros)
  return zeros < 3 ? String(digits * 10 ** zeros) : `${digits}e${zeros}`
}

/**
 * Encodes a sample: its seconds, and then its parts, separated by semicolons. A part is a letter, a name if it has one, and its amounts,
 * separated by spaces. Empty without a sample.
 */
export function machineText(sample: MachineSample | undefined): string {
  if (sample === undefined) return ''

  const { seconds, cpu, links = [], tcp, disks = [], nfs } = sample
  const amounts = <Key extends string>(part: Readonly<Record<Key, number>>, keys: readonly Key[]): string =>
    keys.map((key) => short(part[key])).join(' ')
  const nameOf = ({ name }: { readonly name: string }): string => encodeURIComponent(name)

  const parts = [String(Math.max(0.001, Number(seconds.toFixed(3))))]
  if (cpu) parts.push(`c ${cpu.cores} ${amounts(cpu, ['busySeconds', 'busiestCore'])}`)
  for (const link of links) {
    parts.push(`l ${nameOf(link)} ${amounts(link, COUNTERS.links)}${link.speed ? ` ${speedText(link.speed)}` : ''}`)
  }
  if (tcp) parts.push(`t ${amounts(tcp, COUNTERS.tcp)}`)
  for (const disk of disks) parts.push(`d ${nameOf(disk)} ${amounts(disk, COUNTERS.disks)}`)
  if (nfs) parts.push(`n ${amounts(nfs, COUNTERS.nfs)}`)
  return parts.join(';')
}

/** A speed stays exact, and is short in Mbit/s. */
const BYTES_IN_MEGABIT = 125_000
const speedText = (speed: number): string => String(speed / BYTES_IN_MEGABIT)

/** Decodes the text of `machineText`: undefined if it is empty, and null if it is damaged. It ignores parts and amounts that it doesn't know. */
export function machineInText(text: string): MachineSample | undefined | null {
  if (text === '') return undefined

  const [first, ...parts] = text.split(';', PARTS_MAX + 2)
  let isWhole = parts.length <= PARTS_MAX
  const amount = (word: string | undefined): number => {
    const value = Number(word || Number.NaN)
    isWhole &&= value >= 0 && Number.isFinite(value)
    return value
  }
  const nameIn = (word: string | undefined): string => {
    const name = decodedName(word ?? '')
    isWhole &&= name !== ''
    return name
  }

  const sample: {
    seconds: number
    cpu?: CpuSample
    links?: LinkSample[]
    tcp?: TcpSample
    disks?: DiskSample[]
    nfs?: NfsSample
  } = { seconds: amount(first) }
  for (const part of parts) {
    const words = part.split(' ', 8)
    const at = (position: number): number => amount(words[position])
    switch (words[0]) {
      case 'c':
        sample.cpu = { cores: at(1), busySeconds: at(2), busiestCore: at(3) }
        isWhole &&= sample.cpu.cores >= 1 && sample.cpu.busiestCore <= 1
        break
      case 'l': {
        const link = { name: nameIn(words[1]), receivedBytes: at(2), sentBytes: at(3) }
        sample.links ??= []
        sample.links.push(words[4] === undefined ? link : { ...link, speed: at(4) * BYTES_IN_MEGABIT })
        break
      }
      case 't':
        sample.tcp = { sent: at(1), retransmitted: at(2) }
        break
      case 'd':
        sample.disks ??= []
        sample.disks.push({
          name: nameIn(words[1]),
          reads: at(2),
          writes: at(3),
          readBytes: at(4),
          writtenBytes: at(5),
          readMs: at(6),
          writeMs: at(7),
        })
        break
      case 'n':
        sample.nfs = { requests: at(1), roundTripMs: at(2) }
        break
    }
  }
  return isWhole && sample.seconds > 0 ? sample : null
}

/** Empty if it is damaged. */
function decodedName(word: string): string {
  try {
    const name = word.includes('%') ? decodeURIComponent(word) : word
    return name.length > NAME_CHARS_MAX ? '' : name
  } catch {
    return ''
  }
}
