/** What is made of a kubectl whose connection or login has ended. */

import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { KubernetesLauncher } from '../../../../src/cli/launch/kubernetes/kubernetes.ts'
import { type PeerFolder, removeFolder, stopOnHost } from '../../../../src/cli/launch/remote/peer-folder.ts'
import { tempFolder } from '../../../io/helpers.ts'
import { putProgram } from '../fake-launcher.ts'

const POD = { metadata: { name: 'pod' }, spec: {}, status: { phase: 'Running', podIP: '127.0.0.1' } }

/** `exec`: what kubectl does with the words of a command for the pod. */
async function peerWith(exec: string): Promise<PeerFolder> {
  const folder = tempFolder()
  const script = `#!/bin/sh
[ "$1" = exec ] || exec echo '${JSON.stringify({ items: [POD] })}'
while [ "$1" != -- ]; do shift; done
shift
${exec}`
  writeFileSync(path.join(folder, 'kubectl'), script, { mode: 0o755 })
  vi.stubEnv('PATH', `${folder}:${process.env.PATH}`)
  vi.stubEnv('XDG_CACHE_HOME', folder)
  onTestFinished(() => void vi.unstubAllEnvs())

  const launcher = new KubernetesLauncher({ runId: 'run', pods: null, context: null, namespace: null })
  await launcher.find()
  const host = await launcher.connect('pod')
  onTestFinished(() => host.close())
  return { host, name: 'pod', folder: path.join(putProgram(folder), 'peer') }
}

it('a whole answer says that the peer has stopped', async () => {
  expect(await stopOnHost(await peerWith('"$@"'))).toBe('yes')
})

it.for(['exit 0', '"$@" | head -c 10'])('exit code 0 without a whole answer proves nothing: %s', async (exec) => {
  const peer = await peerWith(exec)

  expect(await stopOnHost(peer)).toBe('no')
  await expect(removeFolder(peer.host, peer.folder)).rejects.toThrow('the connection ended')
})

it('an expired single sign-on is a refusal with its cure', async () => {
  const said = 'Unable to connect to the server: getting credentials: exec: executable aws failed with exit code 255'
  const peer = await peerWith(`echo '${said}' >&2; exit 1`)

  expect(await stopOnHost(peer)).toBe('no')
  expect(peer.host.refusal?.message).toContain('Log in to the cluster again')
})

it('a cleanup starts beside a pod whose node is down, and leaves that pod alone', async () => {
  const folder = tempFolder()
  const podOf = (number: number, ready: string) => ({
    ...POD,
    metadata: { name: `paceline-run-${number}` },
    status: { ...POD.status, conditions: [{ type: 'Ready', status: ready }] },
  })
  const listing = (...items: readonly object[]): string => `echo '${JSON.stringify({ items })}'`
  const script = `#!/bin/sh
case $1 in
  create) cat > "$0.created";;
  delete) echo "$@" > "$0.deleted";;
  get) if [ -e "$0.created" ]; then ${listing(podOf(1, 'True'), podOf(2, 'False'), podOf(3, 'True'))}; else ${listing(podOf(2, 'False'))}; fi;;
esac`
  writeFileSync(path.join(folder, 'kubectl'), script, { mode: 0o755 })
  vi.stubEnv('PATH', `${folder}:${process.env.PATH}`)
  onTestFinished(() => void vi.unstubAllEnvs())
  const pods = { agents: 3, image: null, user: null, template: {}, volume: null }
  const options = { runId: 'run', pods, context: null, namespace: null }
  const noted = (what: string): string => readFileSync(path.join(folder, `kubectl.${what}`), 'utf8')

  await expect(new KubernetesLauncher(options).acquire()).rejects.toThrow('still has pods')

  const launcher = new KubernetesLauncher({ ...options, isCleanup: true })
  expect(await launcher.acquire()).toEqual(['paceline-run-1', 'paceline-run-2', 'paceline-run-3'])
  expect(noted('created').match(/paceline-run-\d/g)).toEqual(['paceline-run-1', 'paceline-run-3'])
  await expect(launcher.connect('paceline-run-2')).rejects.toThrow('node does not answer')
  await launcher.release([])
  expect(noted('deleted')).toContain('metadata.name!=paceline-run-2')
})

it("warns of another run's pod on the same node, and only of that", async () => {
  const folder = tempFolder()
  const podOn = (nodeName: string, name: string) => ({ ...POD, metadata: { name }, spec: { nodeName } })
  const listing = (...items: readonly object[]): string => `echo '${JSON.stringify({ items })}'`
  const script = `#!/bin/sh
case $* in
  create*) cat > "$0.created";;
  get*!=run*) ${listing(podOn('one', 'near'), podOn('two', 'far'))};;
  get*) if [ -e "$0.created" ]; then ${listing(podOn('one', 'paceline-run-1'))}; else ${listing()}; fi;;
esac`
  writeFileSync(path.join(folder, 'kubectl'), script, { mode: 0o755 })
  vi.stubEnv('PATH', `${folder}:${process.env.PATH}`)
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => void [vi.unstubAllEnvs(), write.mockRestore()])

  const pods = { agents: 1, image: null, user: null, template: {}, volume: null }
  await new KubernetesLauncher({ runId: 'run', pods, context: null, namespace: null }).acquire()
  expect(write.mock.calls.map(([text]) => text).join('')).toMatch(/may change your figures: near\n/)
})

it("no pod counts as gone while kubectl can't list them, and the error is told once", async () => {
  const folder = tempFolder()
  writeFileSync(path.join(folder, 'kubectl'), '#!/bin/sh\necho "etcd is down" >&2; exit 1', { mode: 0o755 })
  vi.stubEnv('PATH', `${folder}:${process.env.PATH}`)
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true)
  onTestFinished(() => {
    write.mockRestore()
    vi.unstubAllEnvs()
  })
  const launcher = new KubernetesLauncher({ runId: 'run', pods: null, context: null, namespace: null })

  expect([await launcher.goneOf(['pod']), await launcher.whyEnded(['pod'])]).toEqual([[], null])
  expect(write.mock.calls.map(([text]) => String(text).replace(/\s+/g, ' '))).toEqual([
    expect.stringMatching(/unknown whether the pods have ended.*etcd is down/),
  ])
})
