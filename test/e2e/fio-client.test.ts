/** Several agents make the operations, files and logs that `fio --client` makes on each server. */

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import path from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { RunSummary } from '../../src/cli/mod.ts'
import { sum } from '../../src/shared/numbers.ts'
import { isRoot, mountSmall } from '../io/helpers.ts'
import { hasFio } from '../io/kinds/fio/fio-program.ts'
import { Cluster, hasDeno } from './cluster.ts'

const AGENTS = ['agent-1', 'agent-2']

/** With per_job_logs=0, the client of fio 3.33 keeps the lines of only one thread, so that section has only one. */
const jobIn = (data: string): string => `[global] directory=${data} size=64k numjobs=2 rw=write
write_bw_log=log write_iops_log=log write_lat_log write_hist_log=log log_hist_msec=100000
[write] filename_format=part-$jobnum-$filenum nrfiles=2 verify=crc32c do_verify=0 verify_state_save=0
[read] stonewall rw=read filename_format=part-$jobnum-$filenum nrfiles=2 verify=crc32c
[deep] stonewall filename_format=sub/$jobname.$jobnum size=32k per_job_logs=0 numjobs=1
[usual] stonewall size=16k
[common] filename_format=common-$jobnum unique_filename=0 size=8k create_on_open=1`

function filesBelow(folder: string): string[] {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' })
  return names.filter((name) => statSync(path.join(folder, name)).isFile()).sort()
}

const sizesIn = (folder: string): string[] =>
  filesBelow(folder).map((name) => `${name} ${statSync(path.join(folder, name)).size}`)

/** Each log's name without stage, thread and host, and its number of lines. */
function logsIn(folder: string): string[] {
  const logs = filesBelow(folder).filter((name) => name.includes('.log'))
  const linesOf = (name: string): number => readFileSync(path.join(folder, name), 'utf8').split('\n').length - 1
  return logs.map((name) => `${name.replace(/^fio_\d+_|(\.\d+)?\.log.*$/g, '')} ${linesOf(name)}`).sort()
}

function folderIn({ folder }: Cluster, name: string): string {
  mkdirSync(path.join(folder, name))
  return path.join(folder, name)
}

/** fio takes port 0 for its default port. */
async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as AddressInfo
  await once(server.close(), 'close')
  return port
}

/** Returns fio's output. */
async function withClient(job: string, cwd: string): Promise<string> {
  const address = `ip:127.0.0.1,${await freePort()}`
  const server = spawn('stdbuf', ['-oL', 'fio', `--server=${address}`], { cwd })
  onTestFinished(() => void server.kill('SIGKILL'))
  await once(server.stdout, 'data')

  writeFileSync(path.join(cwd, 'job.fio'), job.replaceAll(' ', '\n'))
  return (await promisify(execFile)('fio', [`--client=${address}`, 'job.fio'], { cwd })).stdout
}

/** Returns the result folder. */
async function withPaceline(
  cluster: Cluster,
  job: string,
  out: string,
  agents = 2,
  runtime: 'node' | 'deno' = 'node',
): Promise<string> {
  writeFileSync(path.join(cluster.folder, 'job.fio'), job.replaceAll(' ', '\n'))
  const parent = folderIn(cluster, out)
  const program = cluster.command(['run', 'job.fio', '--agents', String(agents), '--out', parent], { runtime })
  expect((await program.ended).code, program.stderr + program.stdout).toBe(0)
  return path.join(parent, readdirSync(parent)[0] ?? '')
}

describe.skipIf(!hasFio)('a fio job on two agents', () => {
  it('gives each the files and logs of a fio server, and --cleanup-run deletes the files', async () => {
    await using cluster = await Cluster.create()
    const theirs = folderIn(cluster, 'theirs')
    const client = folderIn(cluster, 'client')
    const ours = folderIn(cluster, 'ours')
    await withClient(jobIn(theirs), client)
    const results = await withPaceline(cluster, jobIn(ours), 'out')

    const expected = AGENTS.flatMap((agent) => sizesIn(theirs).map((file) => file.replace('127.0.0.1', agent)))
    expect(sizesIn(ours)).toEqual([...new Set(expected)].sort())
    expect(sizesIn(ours)).toHaveLength(16)
    expect(logsIn(client)).toContain('read_lat 16')
    for (const agent of AGENTS) expect(logsIn(path.join(results, 'agents', agent))).toEqual(logsIn(client))
    expect(readdirSync(cluster.folder).filter((name) => name.endsWith('.log'))).toEqual([])

    const runId = path.basename(results).replace(/-\d+-\w+$/, '')
    const cleanup = cluster.command(['run', path.join(results, 'plan.yaml'), '--agents', '2', '--cleanup-run', runId])
    expect((await cleanup.ended).code, cleanup.stderr).toBe(0)
    expect(readdirSync(ours)).toEqual([])
  }, 120_000)

  it.each([
    [1, ['p0']],
    [2, ['agent-1.p0', 'agent-2.p0']],
  ])('verifies the files that an earlier run with %i agents wrote', async (agents, files) => {
    await using cluster = await Cluster.create()
    const data = folderIn(cluster, 'mount')
    const job = `[a] directory=${data} filename_format=p$jobnum size=64k verify=crc32c rw=write`
    await withPaceline(cluster, job, 'written', agents)
    await withPaceline(cluster, `${job} verify_only`, 'verified')

    expect(filesBelow(data)).toEqual(files)
  })

  it.skipIf(!isRoot)('is refused if only the files of one agent fit (needs root)', async () => {
    await using cluster = await Cluster.create()
    const job = `[a] directory=${mountSmall(32 * 2 ** 20)} filename_format=p$jobnum size=18m rw=write`

    await expect(withPaceline(cluster, job, 'out')).rejects.toThrow(/needs\s+up\s+to\s+36/)
  })

  it('keeps logs in the results and at their own paths', async () => {
    await using cluster = await Cluster.create()
    const job = `[a] size=16k rw=write write_iolog=\${PACELINE_PEER}.trace write_bw_log=\${PACELINE_PEER}`
    const results = await withPaceline(cluster, job, 'out', 2, hasDeno ? 'deno' : 'node')

    for (const agent of AGENTS) {
      const log = readFileSync(path.join(results, 'agents', agent, `fio_03_${agent}.trace`), 'utf8')
      expect(log).toContain(`${agent}.a.0.0 write`)
      expect(readFileSync(path.join(cluster.folder, `${agent}.trace`), 'utf8')).toBe(log)

      const rates = readFileSync(path.join(results, 'agents', agent, `fio_03_${agent}_bw.1.log`), 'utf8')
      expect(readFileSync(path.join(cluster.folder, `${agent}_bw.1.log`), 'utf8')).toBe(rates)
    }
  })
})

const summaryIn = (results: string): RunSummary => JSON.parse(readFileSync(path.join(results, 'summary.json'), 'utf8'))

describe.skipIf(!hasFio)('beside fio --client', { tags: ['soak'] }, () => {
  /** Runs the same sections both ways. */
  async function runBoth(cluster: Cluster, sections: string) {
    const [theirs, ours] = [folderIn(cluster, 'theirs'), folderIn(cluster, 'ours')]
    const job = (data: string): string => `[global] directory=${data} size=256k ${sections}`
    const output = await withClient(job(theirs), folderIn(cluster, 'client'))
    return { theirs, ours, output, results: await withPaceline(cluster, job(ours), 'out') }
  }

  it.for([
    '[a] rw=randrw rwmixread=70 numjobs=3',
    '[a] rw=randwrite bssplit=4k/50:16k/50 nrfiles=4 loops=2',
    '[a] rw=write offset=64k io_size=32k fsync=2 [b] rw=randread ioengine=libaio iodepth=8 number_ios=16',
    '[a] rw=randwrite verify=md5 verify_state_save=0',
    'filename_format=f$jobnum [a] rw=write bs=64k [b] stonewall rw=randread [c] stonewall rw=write:4k',
    '[a] rw=write unlink=1 [b] wait_for=a [c] startdelay=1 rate_iops=40',
    '[a] name=other rw=write [global] bs=8k [b] ioengine=mmap',
  ])('each agent has the operations and files of a server: %s', async (sections) => {
    await using cluster = await Cluster.create()
    const { theirs, ours, output, results } = await runBoth(cluster, sections)

    const issued = [...(output.split('All clients')[0] ?? '').matchAll(/issued rwts: total=(\d+),(\d+)/g)]
    const rows = summaryIn(results).stages.flatMap(({ ops }) => ops)
    const counts = ['read', 'write'].map((name) => sum(rows, ({ op, count }) => (op === name ? count : 0)))
    expect(issued).not.toEqual([])
    expect(counts).toEqual([1, 2].map((at) => AGENTS.length * sum(issued, (one) => Number(one[at]))))
    expect(sizesIn(ours)).toEqual(
      AGENTS.flatMap((agent) => sizesIn(theirs).map((one) => one.replace('127.0.0.1', agent))),
    )
  })

  it.for(['rw=sideways', 'rw=read verify=md5 verify_state_save=0', 'rw=write allow_file_create=0'])(
    'both fail with %s',
    async (options) => {
      await using cluster = await Cluster.create()
      const job = `[a] directory=${folderIn(cluster, 'mount')} size=64k ${options}`

      // fio's client exits with 0 if its server can't parse the job.
      expect(await withClient(job, folderIn(cluster, 'client')).catch(String)).toMatch(/Command failed|failed parsing/)
      await expect(withPaceline(cluster, job, 'out')).rejects.toThrow(/BAD_JOB|COMMAND_FAILED/)
    },
  )

  it.for([
    { options: 'filename=f', ofServer: '127.0.0.1.f', hasNote: true },
    { options: 'filename=f unique_filename=0', ofServer: 'f', hasNote: false },
  ])('agents share the file of $options, with a note if servers would not', async ({ options, ofServer, hasNote }) => {
    await using cluster = await Cluster.create()
    const { theirs, ours, results } = await runBoth(cluster, `[a] rw=write create_on_open=1 ${options}`)

    expect([filesBelow(theirs), filesBelow(ours)]).toEqual([[ofServer], ['f']])
    expect(JSON.stringify(summaryIn(results)).includes('FIO_SHARED_FILE')).toBe(hasNote)
  })

  it('the copies of logs have the numbers of the whole job', async () => {
    await using cluster = await Cluster.create()
    const [client, data] = [folderIn(cluster, 'client'), folderIn(cluster, 'mount')]
    const job = `[global] directory=${data} [fill] size=4k numjobs=$ncpus [global] write_iops_log=disk stonewall
[a] rw=write size=8k numjobs=2 [b] size=12k`
    await withClient(job, client)
    await withPaceline(cluster, job, 'out', 1)

    const rowsIn = (folder: string): string[] =>
      readdirSync(folder)
        .filter((name) => name.startsWith('disk_'))
        .map((name) => `${name.split('.log')[0]} ${readFileSync(path.join(folder, name), 'utf8').split('\n').length}`)
    expect(rowsIn(client)).toHaveLength(3)
    expect(rowsIn(cluster.folder)).toEqual(rowsIn(client))
  })
})
