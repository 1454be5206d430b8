/** The key `interfaces`, and the flag that sets it. */

import { describe, expect, it } from 'vitest'
import { parseCommandLine } from '../../src/cli/arguments/parse-arguments.ts'
import { type Plan, parsePlan, planOfText, withInterfaces } from '../../src/plan/mod.ts'

const planOn = (target: string, keys = ''): Promise<Plan> =>
  planOfText(
    `target: ${target}
${keys}
prepare: { ensure_objects: [{ base_uri: d/, count: 4, size: 1KiB }], cleanup: true }
workload: [{ op: get, path: "d/*" }]`,
    'plan.yaml',
    [],
    null,
    [],
  )

/** By the type of each stage that has some. */
const interfacesIn = ({ stages }: Plan, agent: string) =>
  Object.fromEntries(
    stages
      .map((stage) => stage.workFor(agent))
      .flatMap((work) => ('interfaces' in work ? [[work.type, work.interfaces]] : [])),
  )

describe('interfaces', () => {
  it("go to prepares and workloads, and an agent's own replace the plan's", async () => {
    const agents = 'distributed: { agents: [{ id: a }, { id: b, interfaces: [ens5] }] }'
    const plan = await planOn('s3://bucket/', `interfaces: [eth0, eth1.100]\n${agents}`)

    expect(interfacesIn(plan, 'a')).toEqual({ prepare: ['eth0', 'eth1.100'], execute: ['eth0', 'eth1.100'] })
    expect(interfacesIn(plan, 'b')).toEqual({ prepare: ['ens5'], execute: ['ens5'] })
    expect(interfacesIn(await planOn('s3://bucket/'), 'a')).toEqual({})
  })

  it.each([
    ['s3://bucket/', 'interfaces: []', 'must have 1 to 32 names'],
    ['s3://bucket/', 'interfaces: [eth0, eth0]', 'has eth0 twice'],
    ['s3://bucket/', 'interfaces: [10.0.0.1]', 'such as eth0: got "10.0.0.1"'],
    ['s3://bucket/', 'interfaces: ["eth0 via"]', 'such as eth0: got "eth0 via"'],
    ['file:///data/', 'interfaces: [eth0]', 'interfaces has no effect'],
    ['file:///data/', 'distributed: { agents: [{ id: a, interfaces: [eth0] }] }', 'interfaces has no effect'],
  ])('are refused on %s with %s', async (target, keys, words) => {
    await expect(planOn(target, keys)).rejects.toThrow(words)
  })

  it('of the flag are in the text that a resume reads, and are refused for files', async () => {
    const { yaml } = withInterfaces(await planOn('s3://bucket/', 'interfaces: [old]'), ['eth0', 'eth1'])
    expect(interfacesIn(parsePlan(yaml), 'a').execute).toEqual(['eth0', 'eth1'])
    expect(parsePlan(yaml, 'plan.yaml', new Map(), [], 'run-1').notices).toEqual([])

    const onFiles = await planOn('file:///data/')
    expect(() => withInterfaces(onFiles, ['eth0'])).toThrow('--interfaces has no effect')
  })

  it('apply to the copies of a log on a bucket, whose operations the plan does not know', async () => {
    const copiesOn = (target: string): Promise<Plan> =>
      planOfText(
        `target: ${target}\ninterfaces: [eth0]\nstages: [{ name: a, type: replay_copies, log: /log }]`,
        'plan.yaml',
        [],
        null,
        [],
      )

    await expect(copiesOn('s3://bucket/')).resolves.toMatchObject({ notices: [] })
    await expect(copiesOn('file:///data/')).rejects.toThrow('interfaces has no effect')
  })

  it.each([
    ['run --resume folder --interfaces eth0', 'The folder has the plan'],
    ['run plan.yaml --interfaces eth0 --set interfaces=[eth1]', 'contradicts --interfaces'],
    ['profile s3://bucket --interfaces eth0,', 'such as eth0: got ""'],
  ])('refuses %s', (line, words) => {
    expect(() => parseCommandLine(line.split(' '), {})).toThrow(words)
  })
})
