import { expect, it } from 'vitest'
import { folderOf } from '../../../src/cli/commands/own-target.ts'

it.each(['s3://127.0.0.1:9000', 's3://store:9000/', 's3://192.0.2.10', 's3://[::1]:9000'])(
  '%s needs a bucket',
  (target) => {
    expect(() => folderOf('check', target, true)).toThrow('the bucket is missing')
    expect(folderOf('check', `${target.replace(/\/$/, '')}/bench`, true)).toBeNull()
  },
)
