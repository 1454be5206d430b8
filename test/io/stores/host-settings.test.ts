import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { hostSettingsOf } from '../../../src/io/stores/host-settings.ts'
import { findMount } from '../../../src/shared/mount-table.ts'

function sysWith(files: Readonly<Record<string, string>>): string {
  const sys = mkdtempSync(path.join(tmpdir(), 'paceline-sys-'))
  onTestFinished(() => rmSync(sys, { recursive: true }))

  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(sys, name)), { recursive: true })
    writeFileSync(path.join(sys, name), `${text}\n`)
  }
  return sys
}

it('a partition has the settings of its disk', () => {
  const sys = sysWith({
    'sda/sda1/dev': '8:1',
    'sda/queue/scheduler': 'none [mq-deadline] bfq',
    'sda/queue/read_ahead_kb': '0',
    'sda/queue/write_cache': 'write back',
  })
  mkdirSync(`${sys}/dev/block`, { recursive: true })
  symlinkSync(`${sys}/sda/sda1`, `${sys}/dev/block/8:1`)

  expect(hostSettingsOf('8:1', null, sys)).toEqual({
    scheduler: 'mq-deadline',
    readAhead: '0KiB',
    writeCache: 'write back',
  })
  expect(hostSettingsOf('8:2', null, sys)).toEqual({})
})

it('a volume on a RAID has the schedulers of the lowest disks', () => {
  const raid = 'dev/block/253:0/slaves/md0'
  const sys = sysWith({
    [`${raid}/queue/scheduler`]: 'none',
    [`${raid}/slaves/sda/queue/scheduler`]: 'none [mq-deadline] bfq',
    [`${raid}/slaves/sdb/queue/scheduler`]: 'none mq-deadline [bfq]',
  })
  expect(hostSettingsOf('253:0', null, sys)).toEqual({ diskSchedulers: 'bfq + mq-deadline' })
})

it('mount options lose logins, addresses and paths', () => {
  const options =
    'rw,vers=4.2,password=a,username=b,secret=c,clientaddr=10.0.0.7,url=https://d:e@f,user_xattr,nconnect=8'
  const mount = findMount('/mnt', `1 0 0:9 / /mnt rw,noatime - nfs4 server:/x ${options}`)

  expect(hostSettingsOf('0:9', mount, sysWith({ 'class/bdi/0:9/read_ahead_kb': '128' }))).toEqual({
    mountOptions: 'rw,noatime,vers=4.2,user_xattr,nconnect=8',
    readAhead: '128KiB',
  })
})
