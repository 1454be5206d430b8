// Makes the bundle load each module when it is first used. A peer that is waiting for a plan doesn't need the code for plans
// and results, or half of Node's own modules.
import { importBundler } from './packages.js'

const { parseAst } = await importBundler('rolldown/parseAst')

/** Prefixes of the names that the bundler gives to imported modules, and to nothing else. */
const GIVEN = /^(?:require|node|dns)_/

/** Turns each top-level `const name = require(...)` into a function, and each use of `name` into a call. It also does `exportLive`. */
export function loadLate(code) {
  // Parsing takes most of the time of a build, so both changes share it.
  const { body } = parseAst(code)
  const loads = new Map()
  for (const statement of body) noteLoad(statement, loads)
  const uses = new Map([...loads.keys()].map((name) => [name, []]))
  for (const statement of body) {
    if (!isOfLoad(statement, loads)) walk(statement, undefined, (node, parent) => noteUse(node, parent, uses))
  }
  const edits = liveExportsIn(body)
  for (const [name, { statements, expression }] of loads) {
    const [first, ...others] = statements
    edits.push({ ...placeOf(first), text: lateLoad(name, expression(code)) })
    for (const other of others) edits.push({ ...placeOf(other), text: '' })
    for (const { start, end } of uses.get(name)) edits.push({ start, end, text: `(${name}())` })
  }
  return edited(code, edits)
}

/**
 * Exports variables that get their values later as getters. The bundler copies some of them while they are still undefined, if a
 * CommonJS package requires an ES module of another file of the bundle.
 */
export function exportLive(code) {
  return edited(code, liveExportsIn(parseAst(code).body))
}

function liveExportsIn(body) {
  const declarations = body.flatMap((statement) => statement.declarations ?? [])
  const late = new Set(declarations.filter(({ init }) => !init).map(({ id }) => id.name))

  return body.flatMap((statement) => {
    const { left, right } = statement.expression ?? {}
    if (left?.object?.name !== 'exports' || right.type !== 'Identifier' || !late.has(right.name)) return []

    const name = JSON.stringify(left.property.name ?? left.property.value)
    const text = `Object.defineProperty(exports, ${name}, { enumerable: true, get: () => ${right.name} });`
    return { ...placeOf(statement), text }
  })
}

const placeOf = ({ start, end }) => ({ start, end })

const lateLoad = (name, expression) => `let loaded_${name}; const ${name} = () => loaded_${name} ??= ${expression};`

/** `const name = require("x")`, and the `name = toESM(name, 1)` that may follow. */
function noteLoad(statement, loads) {
  if (statement.type === 'VariableDeclaration' && statement.declarations.length === 1) {
    const { id, init } = statement.declarations[0]
    const isLoad = init?.type === 'CallExpression' && init.callee.name === 'require'
    if (!isLoad || id.type !== 'Identifier' || !GIVEN.test(id.name) || id.name === 'require_rolldown_runtime') return
    loads.set(id.name, { statements: [statement], expression: (code) => code.slice(init.start, init.end) })
  }
  const { left, right } = statement.expression ?? {}
  const load = left?.type === 'Identifier' ? loads.get(left.name) : undefined
  if (load === undefined) return
  const [loaded] = right.arguments
  const inner = load.expression
  load.statements.push(statement)
  load.expression = (code) => code.slice(right.start, loaded.start) + inner(code) + code.slice(loaded.end, right.end)
}

const isOfLoad = (statement, loads) => [...loads.values()].some(({ statements }) => statements.includes(statement))

function noteUse(node, parent, uses) {
  if (node.type !== 'Identifier' || !uses.has(node.name)) return
  const isKey =
    (parent.type === 'MemberExpression' && parent.property === node && !parent.computed) ||
    (parent.type === 'Property' && parent.key === node && !parent.computed && !parent.shorthand)
  if (isKey) return
  // Any other use means that the bundler's output has changed.
  const isRead =
    ['MemberExpression', 'CallExpression', 'ReturnStatement'].includes(parent.type) ||
    (parent.type === 'ArrowFunctionExpression' && parent.body === node)
  if (!isRead) throw new Error(`${node.name} is used in a ${parent.type}`)
  uses.get(node.name).push(node)
}

function walk(node, parent, visit) {
  visit(node, parent)
  for (const key in node) {
    const value = node[key]
    if (typeof value?.type === 'string') walk(value, node, visit)
    else if (Array.isArray(value)) for (const one of value) if (one !== null) walk(one, node, visit)
  }
}

function edited(code, edits) {
  let at = 0
  let text = ''
  for (const { start, end, text: instead } of edits.sort((a, b) => a.start - b.start)) {
    text += code.slice(at, start) + instead
    at = end
  }
  return text + code.slice(at)
}
