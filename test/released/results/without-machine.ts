/** Hides the name, the kernel and the boot ID of the machine that has made a sample. */

import { readFileSync } from 'node:fs'
import os from 'node:os'
import { deflateSync, inflateSync } from 'node:zlib'
import type { Sample } from './samples.ts'

const BOOT_ID = readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()

function hidden(text: string): string {
  const hide = (name: string): string => 'x'.repeat(name.length)
  return text
    .replaceAll(os.release(), hide)
    .replaceAll(BOOT_ID, hide)
    .replace(/(?<="host": ?")[^"]*/g, hide)
}

function hiddenInResult(packed: string): string {
  const text = inflateSync(Buffer.from(packed, 'base64')).toString()
  return hidden(text) === text ? packed : deflateSync(hidden(text)).toString('base64')
}

export function withoutMachine(sample: Sample): Sample {
  const changed: Sample = {}
  for (const [name, text] of Object.entries(sample)) {
    const isReport = name.endsWith('_report.json')
    changed[name] = hidden(isReport ? text.replace(/(?<="result":")[^"]*/, hiddenInResult) : text)
  }
  if (changed['files.json'] === undefined) return changed

  // A result that was packed again has another size.
  const list = JSON.parse(changed['files.json'])
  for (const name of Object.keys(list.files))
    list.files[name] += (changed[name]?.length ?? 0) - (sample[name]?.length ?? 0)
  return { ...changed, 'files.json': `${JSON.stringify(list)}\n` }
}
