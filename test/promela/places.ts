/** A bug of a model is a `#ifdef` in it. Without that, spin would search the right model and report the bug as not found. */

import { type BugList, lostPlace, textOf } from '../planted-bugs.ts'
import type { Lie, Setting } from './settings.ts'

const MODEL_BUGS: BugList = { folder: 'test/promela', definedIn: 'test/promela/settings.ts', lab: 'model --long' }

/** From the root of the repository. */
export const modelOf = ({ file = 'agreement.pml' }: Setting): string => `${MODEL_BUGS.folder}/${file}`

function withIncludes(file: string): string {
  const text = textOf(file) ?? ''
  return text.replace(/^#include "(.*)"/gm, (_, name) => withIncludes(`${MODEL_BUGS.folder}/${name}`))
}

/** Throws unless the bug's model asks for its define. */
export function checkPlace({ name, define, setting }: Lie): void {
  const file = modelOf(setting)
  if (new RegExp(`^ *#(el)?if.*\\b${define}\\b`, 'm').test(withIncludes(file))) return
  throw lostPlace(name, MODEL_BUGS, `${file} and its includes have no #if with this name`, define)
}
