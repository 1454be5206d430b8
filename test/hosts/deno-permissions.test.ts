/** The permissions for Deno in docs/reference/library.md are enough for a plan, and each one is needed. */

import { execFile } from 'node:child_process'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { generateSecret } from '../../src/mesh/mod.ts'
import { Cluster, hasDeno, runtimeCommand } from '../e2e/cluster.ts'
import { COMPLETED } from '../e2e/outputs.ts'
import { heldPlan } from '../e2e/plans.ts'

const root = path.resolve(import.meta.dirname ?? 'test/hosts', '../..')

/** The flags of the `deno run` in the section "Permissions", with its example paths replaced by those of this run. */
async function documentedFlags(cluster: Cluster, secret: string, out: string): Promise<string[]> {
  const page = await readFile(path.join(root, 'docs/reference/library.md'), 'utf8')
  const command = /## Permissions[\s\S]*?deno run ([\s\S]*?) \/opt\/paceline\/src\/cli\/main\.ts/.exec(page)?.[1]
  if (command === undefined) throw new Error('docs/reference/library.md shows no "deno run"')
  return command
    .split(/[\s\\]+/)
    .filter((word) => word !== '')
    .map((word) =>
      word
        .replace('/opt/paceline', root)
        .replace('/etc/paceline/run.key', secret)
        .replaceAll('/mnt/bench', `${cluster.folder}/data`)
        .replaceAll('/var/lib/paceline', out)
        // In a working copy, node_modules is a link.
        .replace(`--allow-read=${root}`, `--allow-read=${root},${path.join(root, 'node_modules')}`),
    )
}

interface Ready {
  readonly flags: readonly string[]
  readonly args: readonly string[]
  readonly env: NodeJS.ProcessEnv
}

async function prepare(cluster: Cluster): Promise<Ready> {
  const [secret, out] = [path.join(cluster.folder, 'run.key'), cluster.outOf('deno')]
  await writeFile(secret, generateSecret(), { mode: 0o600 })
  await mkdir(out, { recursive: true })
  const flags = await documentedFlags(cluster, secret, out)
  return { flags, args: ['--listen', '127.0.0.1:0', '--no-rendezvous'], env: { PACELINE_SECRET_FILE: secret } }
}

describe.skipIf(!hasDeno)('a peer on Deno', () => {
  it('runs a plan with the documented permissions', async () => {
    await using cluster = await Cluster.create()
    const { flags, args, env } = await prepare(cluster)
    expect(flags.join(' ')).not.toMatch(/-A\b|--allow-all|--allow-run(?!=)|--allow-env(?!=)/)
    cluster.start('deno', { runtime: 'deno', denoFlags: flags, args: ['--once', ...args], env, mdns: true })
    await cluster.until('it listens', () => cluster.of('node.listening').length > 0)
    const [address] = JSON.parse(JSON.stringify(cluster.of('node.listening')[0]?.addrs))
    cluster.start('node', { args: ['--once', ...args, '--join', address], env })
    await cluster.met()
    const submit = await cluster.submit(
      heldPlan(cluster, { policy: 'all_or_nothing' }),
      ['--agents', '2', '--peer', address],
      { env },
    )
    expect({ ...(await submit.ended), said: submit.stderr }).toMatchObject({ code: 0 })
    expect(await cluster.ended('deno')).toEqual({ code: 0, signal: null })
    expect(await cluster.decisions('deno')).toEqual(await cluster.decisions('node'))
    // Each peer was its own leader until they met. The one that gives way rejects old messages.
    const rejected = cluster.of('message.rejected', 'deno').filter(({ reason }) => reason !== 'stale_term')
    expect(rejected).toEqual([])
    const results = await readFile(path.join(await cluster.results('deno'), 'summary.json'), 'utf8')
    expect(results).toContain('"completed"')
  })

  it('gets the permissions of the run that starts it, for the whole target', async () => {
    await using cluster = await Cluster.create()
    const { flags } = await prepare(cluster)
    const [plan, temp] = [path.join(cluster.outOf('deno'), 'plan.yaml'), path.join(cluster.folder, 'temp')]
    await mkdir(temp)
    const workload = '[{ op: put, path: a/b/, size: 4KiB }]'
    await writeFile(
      plan,
      `{ target: "file://${cluster.folder}/data/", duration: 0.1s, concurrency: 1, workload: ${workload} }`,
    )
    const [deno = ''] = runtimeCommand({ runtime: 'deno' })
    const denoFlags = flags.map((flag) =>
      flag.replace(/^--allow-(read|write)=.*/, `$&,${temp}`).replace('=sh', `=sh,${deno}`),
    )
    const args = [...runtimeCommand({ runtime: 'deno', denoFlags }).slice(1), 'run', plan, '--agents', '1']
    const env = { ...process.env, TMPDIR: temp }
    const { stdout } = await promisify(execFile)(deno, [...args, '--out', cluster.outOf('deno')], { env })
    expect(stdout).toMatch(COMPLETED)
  })

  it('does not get a folder of which a part is denied', async () => {
    await using cluster = await Cluster.create()
    const { folder } = cluster
    const [script, module] = [
      path.join(folder, 'flags.ts'),
      path.join(root, 'src/cli/launch/local/deno-permissions.ts'),
    ]
    const folders = JSON.stringify([`${folder}/data`, `${folder}/data/a/b`])
    await writeFile(
      script,
      `import { ownPermissions } from '${module}'\nconsole.log(ownPermissions(${folders}).join('\\n'))`,
    )
    const denoFlags = [
      '--no-prompt',
      `--config=${root}/deno.json`,
      '--allow-read',
      '--allow-env',
      `--allow-write=${folder}`,
      `--deny-write=${folder}/data/kept`,
    ]
    const [deno = '', ...args] = runtimeCommand({ runtime: 'deno', denoFlags, script })
    const { stdout } = await promisify(execFile)(deno, args, { cwd: root })
    expect(stdout.split('\n')).toContain(`--allow-write=${folder}/data/a`)
  })

  it('without a permission it does not start, and names the flag', async () => {
    await using cluster = await Cluster.create()
    const { flags, args, env } = await prepare(cluster)
    const needed = flags.filter((flag) => /read|net|env|sys/.test(flag))
    expect(needed.length).toBeGreaterThanOrEqual(4)
    const ends = needed.map(async (left) => {
      const denoFlags = flags.filter((flag) => flag !== left)
      const peer = cluster.start(`without${left}`.replace(/[^a-z-].*/, ''), { runtime: 'deno', denoFlags, args, env })
      const { code } = await peer.ended
      return { left: left.replace(/=.*/, ''), code, said: peer.stderr }
    })
    for (const { left, code, said } of await Promise.all(ends)) {
      expect(code, left).not.toBe(0)
      // One line, without a stack trace.
      expect(said, left).toMatch(/^paceline: .*--allow-\w+.*\n$/)
    }
  })
})
