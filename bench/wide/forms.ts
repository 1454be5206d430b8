/** Builds the forms of Paceline that rows compare. */

import { mkdirSync } from 'node:fs'
import path from 'node:path'
import process from 'node:process'
import { FORMS, ROOT } from '../../test/e2e/shipped/forms.ts'
import type { Form } from './row.ts'

export interface Installation {
  /** The words that start it. */
  readonly words: readonly string[]
  /** The sources that it was made from. */
  readonly checkout: string
}

/** The package and the executable take up to a minute each. `home`: a folder for this form. `other`: the checkout of `--against`. */
export async function install(form: Form, home: string, other: string): Promise<Installation> {
  if (form === 'other') return { words: [process.execPath, path.join(other, 'bin/paceline.js')], checkout: other }
  if (form === 'Deno') {
    const words = [path.join(ROOT, 'node_modules/deno/deno'), 'run', '-A', path.join(ROOT, 'src/cli/main.ts')]
    return { words, checkout: ROOT }
  }

  const build = FORMS[form === 'checkout' ? 'bundle' : form]
  if (build === undefined) throw new Error(`Nothing builds the ${form}`)
  const folder = path.join(home, 'installed')
  mkdirSync(folder, { recursive: true })
  return { words: await build(folder), checkout: ROOT }
}
