/** Pod templates, and what pods wait for. test/clusters runs them on a real Kubernetes. */

import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { accessOfClaim, adviceOn, waitOf } from '../../../../src/cli/launch/kubernetes/pod-start.ts'
import { type Pod, readPods } from '../../../../src/cli/launch/kubernetes/pod-status.ts'
import { parsePodTemplate, readPodTemplate } from '../../../../src/cli/launch/kubernetes/pod-template.ts'
import { type PodOptions, podList, podNamed } from '../../../../src/cli/launch/kubernetes/pods.ts'

function podOf(text: string, flags: Partial<PodOptions> = {}) {
  const options = { agents: 1, image: null, user: null, volume: null, template: parsePodTemplate(text) }
  return JSON.parse(JSON.stringify(podList('run', { ...options, ...flags }))).items[0]
}

describe('a pod template', () => {
  it('from the manual is merged into the pod', () => {
    const { spec } = podOf(/```yaml\n(.*?)```/s.exec(readFileSync('docs/guide/many-hosts.md', 'utf8'))?.[1] ?? '')
    expect(spec).toMatchObject({
      serviceAccountName: 'bench',
      tolerations: [{ key: 'dedicated' }],
      restartPolicy: 'Never',
    })
    expect(spec.containers).toMatchObject([{ name: 'peer', securityContext: { readOnlyRootFilesystem: true } }])
    expect(spec.containers[0].resources).toEqual({ requests: {}, limits: { cpu: 8, memory: '4Gi' } })
  })

  it('adds entries and labels, replaces volumes, and removes keys', () => {
    const { metadata, spec } = podOf(`
      metadata: { name: mine, labels: { team: a } }
      spec:
        affinity: null
        volumes: [{ name: cache, hostPath: { path: /x } }]
        containers: [{ name: main, env: [{ name: A, value: b }] }, { name: proxy, image: p }]`)
    expect(metadata).toMatchObject({ name: 'paceline-run-1', labels: { team: 'a', 'paceline/run': 'run' } })
    expect(spec).not.toHaveProperty('affinity')
    expect(spec.volumes).toEqual([
      { name: 'cache', hostPath: { path: '/x' } },
      { name: 'files-0', emptyDir: {} },
    ])
    expect(spec.containers).toMatchObject([
      { name: 'peer', env: [{ name: 'XDG_CACHE_HOME' }, { name: 'A' }] },
      { name: 'proxy' },
    ])
  })

  it('sets the image and the user unless flags do', () => {
    const text = 'spec: { securityContext: { runAsUser: 5 }, containers: [{ image: theirs }] }'
    const specs = [{}, { image: 'flag', user: { uid: 7, gid: 8 } }].map((flags) => podOf(text, flags).spec)
    expect(specs.map((spec) => `${spec.containers[0].image} ${spec.securityContext.runAsUser}`)).toEqual([
      'theirs 5',
      'flag 7',
    ])
  })

  it.each([
    ['', 'must be a pod'],
    ['tolerations: []', 'must be a pod'],
    ['kind: Deployment', 'kind: '],
    ['metadata: { namespace: a }', 'use --namespace'],
    ['metadata: { labels: { paceline/run: a } }', 'Paceline sets'],
    ['spec: { containers: [{ command: [sh] }] }', 'Paceline sets the command'],
    ['spec: { restartPolicy: Always }', 'must be Never'],
    ['spec: { nodeSelector: { ssd: true } }', 'spec.nodeSelector.ssd: must be text'],
    ['spec: &a { b: *a }', 'nested more than'],
    ['#'.repeat(70_000), 'more than 65536'],
  ])('is refused (%#)', (text, why) => {
    expect(() => parsePodTemplate(text)).toThrow(why)
  })

  it("that can't be read is a mistake in the command line", async () => {
    await expect(readPodTemplate('missing.yaml')).rejects.toMatchObject({ code: 'BAD_POD_TEMPLATE', exitCode: 2 })
  })
})

it('a pod that may be replaced has a claim that outlives it', () => {
  const volume = { storageClass: 'fast', size: '1Gi', path: '/data' }
  const options = { agents: 1, image: null, user: null, volume, template: {}, isReplaced: true }
  const pod = JSON.parse(JSON.stringify(podNamed('paceline-run-1', 'run', options)))
  const claim = { kind: 'PersistentVolumeClaim', metadata: { name: 'paceline-run-1-storage' } }
  expect(podList('run', options)).toMatchObject({ items: [{ ...claim, spec: { storageClassName: 'fast' } }, pod] })
  expect(pod.spec.volumes.at(-1)).toEqual({
    name: 'storage',
    persistentVolumeClaim: { claimName: claim.metadata.name },
  })
  expect(podOf('{}', { volume }).spec.volumes.at(-1)).toHaveProperty('ephemeral')
})

describe("a pod that doesn't run", () => {
  const pod: Pod = {
    name: 'p',
    uid: 'new',
    node: null,
    address: null,
    state: 'unschedulable',
    hasEnded: false,
    reason: 'full',
  }
  const event = (reason: string, uid = 'new') => [{ involvedObject: { name: 'p', uid }, reason, message: 'pool a' }]

  it.each([
    ['an autoscaler adds a node', event('TriggeredScaleUp'), 15, /autoscaler is adding a node.*pool a/],
    ['the events are unknown', null, 15, /full; events can't be read/],
    ['the autoscaler declines', event('NotTriggerScaleUp'), 1, /full; NotTriggerScaleUp: pool a/],
    ['the node was for an earlier pod', event('TriggeredScaleUp', 'old'), 1, /^full$/],
  ])('waits as long as it makes sense if %s', (_, events, minutes, words) => {
    expect(waitOf(pod, events)).toEqual({ limitMs: minutes * 60_000, reason: expect.stringMatching(words) })
  })

  it('is still starting if only another container runs', () => {
    const containerStatuses = [
      { name: 'a', state: {} },
      { name: 'peer', state: { waiting: {} } },
    ]
    const items = [{ metadata: { name: 'p' }, spec: {}, status: { phase: 'Running', podIP: '::2', containerStatuses } }]
    expect(readPods(JSON.stringify({ items }))).toMatchObject([{ state: 'starting' }])
  })

  it.each([
    ['failed quota: q: must specify limits.cpu', 'resources'],
    ['maximum cpu usage per Container is 200m, but limit is 1', 'resources'],
    ['3 node(s) had untolerated taint {a: b}', 'tolerations'],
    ['ErrImagePull: 401 Unauthorized', 'imagePullSecrets'],
  ])('because of "%s" needs %s', (problem, key) => {
    expect(adviceOn(problem)).toEqual([expect.stringMatching(`"${key}".*--pod-template`)])
  })
})

it.each([
  [['ReadWriteOnce'], 'one node'],
  [['ReadWriteOnce', 'ReadWriteMany'], 'all nodes'],
  [['ReadOnlyMany'], 'all nodes'],
  [['ReadWriteOncePod'], 'one pod'],
])('a claim with the modes %j is for %s', (accessModes, access) => {
  expect(accessOfClaim(JSON.stringify({ spec: { accessModes } }))).toBe(access)
})
