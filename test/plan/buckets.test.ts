import { expect, it } from 'vitest'
import { parsePlan } from '../../src/plan/mod.ts'
import { refusal } from './helpers.ts'

const PUT = 'workload: [{ op: put, size: 1 }]'
const PLANS: Readonly<Record<string, string>> = {
  target: `target: "URI"\n${PUT}`,
  'workload[0].path': 'workload: [{ op: get, path: "URI*" }]',
  base_uri: 'prepare: { ensure_objects: [{ base_uri: "URI", count: 1 }] }',
  'endpoints[0]': `multi_endpoint: { endpoints: ["URI"] }\n${PUT}`,
  target_override: `distributed: { agents: [{ id: a, target_override: "URI" }] }\n${PUT}`,
  'stages[0].path': 'stages: [{ type: checkpoint, size: 1MiB, path: "URI" }]',
  'stages[0].target': 'stages: [{ type: replay, log: /log, target: "URI" }]',
}

it.each(Object.entries(PLANS))('%s takes only the bucket names that agents take', (key, plan) => {
  for (const uri of ['s3://b/', 's3://my bucket/', 's3://host:9000/-x/', 'gs://<bucket>/', 'az://account/A/'])
    expect(refusal(plan.replace('URI', uri)).message).toContain(`${key}: Cannot use ${uri}`)

  for (const uri of ['s3://Old_Name/', 's3://host:9000/bb/', 'gs://a.b/', 'az://account/data/'])
    expect(() => parsePlan(plan.replace('URI', uri))).not.toThrow()
})

it.each(['integrity', 'consistency'])('the bucket of a stage of type %s is checked', (type) => {
  expect(refusal(`target: s3://b/\nstages: [{ type: ${type} }]`).message).toContain('"b" is not a bucket name')
})

it('a target with only a host needs a bucket in each path', () => {
  const target = 'target: s3://host:9000/\n'
  expect(refusal(target + PUT).message).toContain('write s3://host:9000/bucket/prefix/')
  expect(() => parsePlan(`${target}workload: [{ op: put, size: 1, path: bucket/new/ }]`)).not.toThrow()
})

it('virtual_host needs a bucket that fits into a host name', () => {
  expect(refusal(`target: s3://Old_Name/\naddressing: virtual_host\n${PUT}`).message).toContain('small letters')
})
