/** No flag of a line wins over another: a `--set` that contradicts a flag is refused, in every command. Pure. */

import { type PacelineError, usageError } from '../../shared/errors.ts'
import { printable } from '../../shared/width.ts'
import type { FlagSpec } from './command-table.ts'

/** Returns the error for `--set KEY` and the flag with this name. */
export function contradiction(key: string, flag: string): PacelineError {
  return usageError(printable(`--set ${key} contradicts --${flag}. Leave one out`))
}

/** Throws if a KEY=VALUE of `--set` has one of the `planKeys` of the flags that are `given`. */
export function checkSettingsAgree(given: readonly FlagSpec[], settings: readonly string[]): void {
  for (const word of settings) {
    const cut = word.indexOf('=')
    const key = word.slice(0, cut).trim()
    const plainKey = key.replace(/^(stages\.\*\.)?(workload\.\*\.)?/, '')
    const value = word.slice(cut + 1).trim()

    const flag = given.find(({ planKeys = [] }) =>
      planKeys.some((one) => one.key === plainKey && (one.against?.(value) ?? true)),
    )
    if (flag !== undefined) throw contradiction(key, flag.name)
  }
}
