/**
 * Joins the page's modules into one script, so that a checkout needs no build step. Each module loses its types, and becomes
 * a function that returns its exports and runs after the modules that it imports.
 */

import { existsSync, readFileSync } from 'node:fs'
import nodeModule from 'node:module'

const IMPORT = /^import (\{[^}]*\}) from ['"](\.[\w./-]+)\.[jt]s['"];?$/gm
const EXPORT = /^export (?=(?:const|function|class) (\w+))/gm
const PAGE = new URL('./page/', import.meta.url)

/** Defined by scripts/bundle.js. */
declare const JOINED_MAIN: string | undefined

const scripts = new Map<string, string>(typeof JOINED_MAIN === 'string' ? [['main', JOINED_MAIN]] : [])

/**
 * Returns one script for the browser, joined from the module `main` and all that it imports. `main`: a file of `page/`, without its
 * extension.
 */
export function bundle(main: string): string {
  return scripts.getOrInsertComputed(main, () => join(new URL(main, PAGE)))
}

function join(main: URL): string {
  const variables = new Map<string, string>()
  const parts: string[] = []
  const add = (module: URL): string => {
    const known = variables.get(module.href)
    if (known !== undefined) return known
    const variable = `module${variables.size}`
    variables.set(module.href, variable)
    const source = javaScriptOf(module)
    const exported = [...source.matchAll(EXPORT)].map(([, name]) => name)
    const body = source
      .replace(IMPORT, (_, names: string, from: string) => `const ${names} = ${add(new URL(from, module))};`)
      .replace(EXPORT, '')
    parts.push(`const ${variable} = (() => {\n${body}\nreturn { ${exported.join(', ')} }\n})()`)
    return variable
  }
  add(main)
  return parts.join('\n')
}

/** The installed package has compiled modules, because some distributions build Node without support for TypeScript. */
function javaScriptOf(module: URL): string {
  const compiled = new URL(`${module.href}.js`)
  if (existsSync(compiled)) return readFileSync(compiled, 'utf8')
  return withoutTypes(readFileSync(new URL(`${module.href}.ts`), 'utf8')).replace(/ +$/gm, '')
}

/** Node warns that this call is experimental, though it runs the program's own sources the same way. Users can't act on that. */
function withoutTypes(source: string): string {
  const { emitWarning } = process
  process.emitWarning = () => {}
  try {
    return nodeModule.stripTypeScriptTypes(source)
  } finally {
    process.emitWarning = emitWarning
  }
}

/** Returns the text of a file in `page/`, such as a style sheet. */
export function pageFile(name: string): string {
  return readFileSync(new URL(name, PAGE), 'utf8')
}
