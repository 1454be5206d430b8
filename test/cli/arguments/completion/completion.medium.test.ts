/** Completion, tested in the shells themselves. */

import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, it } from 'vitest'
import { COMMANDS } from '../../../../src/cli/arguments/command-table.ts'
import { completionScript, type Shell } from '../../../../src/cli/arguments/completion/mod.ts'

const names = COMMANDS.map(({ name }) => name)

function has(shell: Shell): boolean {
  const found = spawnSync(shell, ['--version']).status === 0
  if (!found) process.stderr.write(`Completion for ${shell} is not tested: it is not installed\n`)
  return found
}

function output(shell: Shell, flag: string, script: string, cwd = import.meta.dirname): string[] {
  const { status, stdout, stderr } = spawnSync(shell, [flag, '-c', script], { encoding: 'utf8', cwd })
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
  return stdout.split('\n').filter((line) => line !== '')
}

/** What bash offers for these words; the last one is incomplete. */
function inBash(...words: readonly string[]): string[] {
  return inBashAt(import.meta.dirname, ...words)
}

function inBashAt(folder: string | undefined, ...words: readonly string[]): string[] {
  const typed = words.map((word) => `'${word}'`).join(' ')
  return output(
    'bash',
    '--norc',
    `${completionScript('bash')}
COMP_WORDS=(paceline ${typed}); COMP_CWORD=${words.length}
_paceline
printf '%s\\n' "\${COMPREPLY[@]}"`,
    folder,
  )
}

function inFish(...words: readonly string[]): string[] {
  const script = `${completionScript('fish')}\ncomplete -C 'paceline ${words.join(' ')}'`
  return output('fish', '--no-config', script).map((line) => line.split('\t')[0] ?? '')
}

/** What the script passes to zsh's completion functions, one argument per line. */
function inZsh(...words: readonly string[]): string[] {
  const typed = ['paceline', ...words].map((word) => `'${word}'`).join(' ')
  return output(
    'zsh',
    '-f',
    `compdef() { : }; _describe() { print -l -- "\${(@P)4}" }; _arguments() { print -l -- "$@" }
${completionScript('zsh')}
words=(${typed}); CURRENT=${words.length + 1}
_paceline`,
  )
}

describe.skipIf(!has('bash'))('bash', () => {
  it('completes commands', () => {
    expect(inBash('')).toEqual([...names, '--help', '--version'])
    expect(inBash('s')).toEqual(['submit', 'status'])
  })

  it.each(COMMANDS)('completes flags of $name', ({ name, flags }) => {
    expect(inBash(name, '--')).toEqual([...flags.map((flag) => `--${flag.name}`), '--help'])
  })

  it('completes words, files and folders as values', () => {
    expect(inBash('node', '--log', '')).toEqual(['json', 'pretty'])
    expect(inBash('run', '--set', 'ta')).toEqual(['tags', 'target'])
    expect(inBash('check', '--set', 'ta')).toEqual(['tags'])
    expect(inBash('completion', 'z')).toEqual(['zsh'])
    expect(inBash('run', 'completion')).toEqual(['completion.medium.test.ts'])
    expect(inBash('submit', '--secret-file', 'completion')).toEqual(['completion.medium.test.ts'])
    expect(inBash('run', '--out', 'completion')).toEqual([])
    expect(inBash('node', '--name', '')).toEqual([])
    expect(inBash('status', 'x')).toEqual([])
  })

  it('completes file names that contain patterns or spaces', () => {
    const folder = mkdtempSync(path.join(tmpdir(), 'paceline-completion-'))
    try {
      for (const name of ['plan[1].yaml', 'plan1.yaml', 'two words.yaml']) writeFileSync(path.join(folder, name), '')
      expect(inBashAt(folder, 'run', 'plan\\[')).toEqual(['plan[1].yaml'])
      expect(inBashAt(folder, 'run', '"plan[')).toEqual(['plan[1].yaml'])
      expect(inBashAt(folder, 'run', 'plan1')).toEqual(['plan1.yaml'])
      expect(inBashAt(folder, 'run', 'two\\ w')).toEqual(['two words.yaml'])
    } finally {
      rmSync(folder, { recursive: true })
    }
  })
})

describe.skipIf(!has('fish'))('fish', () => {
  it('completes commands, flags and values', () => {
    expect(inFish('').sort()).toEqual([...names].sort())
    for (const { name, flags } of COMMANDS) {
      expect(inFish(name, '--')).toEqual(expect.arrayContaining(flags.map((flag) => `--${flag.name}`)))
    }
    expect(inFish('node', '--log', "''")).toEqual(['json', 'pretty'])
    expect(inFish('check', '--set', 'encr')).toEqual(['encryption='])
    expect(inFish('run', 'completion.m')).toEqual(['completion.medium.test.ts'])
  })
})

describe.skipIf(!has('zsh'))('zsh', () => {
  it('completes commands, flags and values', () => {
    expect(inZsh('').map((line) => line.split(':')[0])).toEqual(names)
    for (const { name, flags, operand } of COMMANDS) {
      const specs = inZsh(name, '--')
      expect(specs).toHaveLength(flags.length + (operand === null ? 1 : 2))
      for (const flag of flags) expect(specs.some((spec) => spec.includes(`--${flag.name}[`))).toBe(true)
    }
    const node = inZsh('node', '')
    expect(node.find((spec) => spec.startsWith('--log['))).toMatch(/:\(json pretty\)$/)
    expect(node.find((spec) => spec.startsWith('--out['))).toMatch(/:_files -\/$/)
    expect(node.some((spec) => spec.startsWith('*--allow['))).toBe(true)
  })
})
