/** Jobs of other programs, which serve as yardsticks. */

import type { Figures } from '../s3/clients.ts'
import { sum } from '../statistics.ts'
import type { BareWork } from './bare.ts'
import { LOAD_SECONDS, WARM_SECONDS } from './jobs.ts'
import { type Figure, type Job, sizeText } from './row.ts'
import type { Site } from './site.ts'

/** A job that counts all that these commands cost. `work`: how much they do together. */
export function programJob(
  about: Omit<Job, 'measure'>,
  commands: (site: Site) => readonly string[][] | Promise<readonly string[][]>,
  work: (site: Site, outputs: readonly string[]) => number,
): Job {
  const measure = async (site: Site): Promise<Figure> => {
    const runs = []
    for (const command of await commands(site)) runs.push(await site.run(command))
    return {
      work: work(
        site,
        runs.map(({ stdout }) => stdout),
      ),
      seconds: sum(runs.map(({ seconds }) => seconds)),
      cpuSeconds: sum(runs.map(({ cpuSeconds }) => cpuSeconds)),
    }
  }
  return { ...about, measure }
}

export function fioCommand(site: Site, flags: string): string[] {
  const fixed = ['--name=job', `--directory=${site.data}`, '--thread', '--group_reporting', '--output-format=json']
  return ['fio', ...fixed, ...flags.split(' ')]
}

/** Counts the reads and writes that fio reports in these outputs. */
export function fioOperations(_: Site, outputs: readonly string[]): number {
  type Output = { jobs: Record<'read' | 'write', { total_ios: number }>[] }
  const jobs = outputs.flatMap((output) => (JSON.parse(output.slice(output.indexOf('{'))) as Output).jobs)
  return sum(jobs.map(({ read, write }) => read.total_ios + write.total_ios))
}

export function fioJob(flags: (site: Site) => string): Job {
  const about = { name: 'fio', unit: 'operations', needs: 'fio' }
  return programJob(about, (site) => [fioCommand(site, flags(site))], fioOperations)
}

/** A loop of bare.ts over `count` names. */
export function bareLoop(work: BareWork, count: number, bytes = 0): Job {
  return {
    name: `a bare loop of ${work}`,
    unit: 'operations',
    // A listing costs as much as its folder has names, so that number is fixed.
    measure: (site) => site.script('bare.ts', work, site.data, work === 'list' ? count : site.scaled(count), bytes),
  }
}

/** The bare client of the benchmark `s3`. `key`: an object of this size, or the start of new names. */
export function bareClient(method: 'GET' | 'PUT', key: string, bytes: number, lanes: number): Job {
  const measure = async (site: Site): Promise<Figure> => {
    const [warm, seconds] = [site.scaled(1000 * WARM_SECONDS) / 1000, site.scaled(1000 * LOAD_SECONDS) / 1000]
    const words = [`${site.endpoint}/bench/${key}`, method, bytes, lanes, warm, seconds]
    const { perSecond, perCpuSecond } = await site.script<Figures>('../s3/bare-client.ts', ...words)
    return { work: perSecond * seconds, seconds, cpuSeconds: (perSecond * seconds) / perCpuSecond }
  }
  return { name: `the bare client, ${sizeText(bytes)}`, unit: 'operations', measure }
}

/** `s5cmd ls` or `s5cmd rm` of all that matches a pattern. It prints a line for each object. */
export function s5cmdJob(verb: 'ls' | 'rm', pattern: (site: Site) => string): Job {
  return programJob(
    { name: `s5cmd ${verb}`, unit: 'objects', needs: 's5cmd' },
    (site) => [['s5cmd', '--endpoint-url', site.endpoint, '--numworkers', '16', verb, pattern(site)]],
    (_, [output = '']) => output.split('\n').length - 1,
  )
}

/** A job whose unit of work is one unit of each of these jobs. */
export function oneOfEach(name: string, jobs: readonly Job[]): Job {
  const measure = async (site: Site): Promise<Figure> => {
    const figures: Figure[] = []
    for (const job of jobs) {
      site.clear()
      figures.push(await job.measure(site))
    }
    const forOne = (key: keyof Figure): number => sum(figures.map((figure) => figure[key] / figure.work))
    return { work: 1, seconds: forOne('seconds'), cpuSeconds: forOne('cpuSeconds') }
  }
  return { name, unit: 'of each', measure }
}

/** A yardstick that is a number: `work` for this share of a core. */
export function shareOfCore(share: number, work: number): Job {
  const measure = async (): Promise<Figure> => ({ work, seconds: 1, cpuSeconds: share })
  return { name: `${Math.round(100 * share)} % of a core`, unit: 'operations', measure }
}
