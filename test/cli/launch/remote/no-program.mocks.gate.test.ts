/** If this machine can't build the executable, the message doesn't blame the hosts. */

import { expect, it, vi } from 'vitest'
import { checkHosts } from '../../../../src/cli/launch/remote/check-hosts.ts'
import { programFor } from '../../../../src/cli/launch/remote/program.ts'
import { PacelineError } from '../../../../src/shared/errors.ts'
import { tempFolder } from '../../../io/helpers.ts'
import { FakeLauncher, TARGETS } from '../fake-launcher.ts'

vi.mock('../../../../src/cli/launch/remote/program.ts', async (real) => ({
  ...(await real<object>()),
  programFor: vi.fn(),
}))

it('names a failed build once, with its own code', async () => {
  vi.mocked(programFor).mockRejectedValue(new PacelineError('NO_PROGRAM', 'no registry'))
  const none = (): string[] => []
  const needs = { port: 1, agents: 2, usesFio: false, folders: none, storageOf: none, writtenBy: none, mountsOf: none }
  const hosts = TARGETS.map((target) => ({ target, name: target }))

  const checking = checkHosts(hosts, new FakeLauncher(tempFolder()), needs)

  await expect(checking).rejects.toMatchObject({ code: 'NO_PROGRAM', message: 'no registry' })
})
