/** What is made of a kubectl whose connection or login has ended. */

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { KubernetesLauncher } from '../../../../src/cli/launch/kubernetes/kubernetes.ts'
import { leaveRun, type PeerFolder, removeFolder } from '../../../../src/cli/launch/remote/remote-peer.ts'
import { tempFolder } from '../../../io/helpers.ts'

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
  onTestFinished(() => void vi.unstubAllEnvs())

  const launcher = new KubernetesLauncher({ runId: 'run', pods: null, context: null, namespace: null })
  await launcher.find()
  return { host: await launcher.connect('pod'), name: 'pod', folder: path.join(folder, 'peer') }
}

it('a whole answer says that the peer has stopped', async () => {
  expect(await leaveRun(await peerWith('"$@"'))).toBe(true)
})

it.for(['exit 0', '"$@" | head -c 10'])('exit code 0 without a whole answer proves nothing: %s', async (exec) => {
  const peer = await peerWith(exec)

  expect(await leaveRun(peer)).toBe(false)
  await expect(removeFolder(peer.host, peer.folder)).rejects.toThrow('the connection ended')
})

it('an expired single sign-on is a refusal with its cure', async () => {
  const said = 'Unable to connect to the server: getting credentials: exec: executable aws failed with exit code 255'
  const peer = await peerWith(`echo '${said}' >&2; exit 1`)

  expect(await leaveRun(peer)).toBe(false)
  expect(peer.host.refusal?.message).toContain('Log in to the cluster again')
})
