/** `paceline completion`: shell scripts, made from the same table as the parser and the help. Pure. */

import { bashScript } from './bash.ts'
import { fishScript } from './fish.ts'
import { zshScript } from './zsh.ts'

const scripts = { bash: bashScript, zsh: zshScript, fish: fishScript }
export type Shell = keyof typeof scripts

export function completionScript(shell: Shell): string {
  return scripts[shell]()
}
