/** Reads how this host has set up its access to a target: the options of its mount, and the queue of its device. It needs no root. */

import { readdirSync, readFileSync } from 'node:fs'
import { orElse } from '../../shared/io-errors.ts'
import type { Mount } from '../../shared/mount-table.ts'
import type { TargetStorage } from '../../work/types.ts'

type HostSettings = NonNullable<TargetStorage['settings']>

const TEXT_MAX = 2000

/** Options that say who logs in, and how. */
const PRIVATE_NAME = /pass|pwd|secret|key|token|cred|auth|sig$|user|name$|domain|^dom$/i
/** Options that name a machine, or that change with each mount. */
const PASSING_NAME = /addr|^ip$|host|^(fd|pgrp|pipe_ino|mountport|[rw]fd(no)?)$/i
/** Paths and URLs aren't plain: they may contain a password, or the ID of a container. */
const PLAIN_OPTION = /^[\w.-]{1,40}(=[\w.:+%-]{0,32})?$/

/**
 * Returns how this host has tuned its access to a target: mount options, I/O scheduler, read-ahead and write cache. `number`: of the
 * device, as `8:1`. `mount`: null for a raw device. What the system doesn't say is left out.
 */
export function hostSettingsOf(number: string | null, mount: Mount | null, sys = '/sys'): HostSettings {
  const device = `${sys}/dev/block/${number}`
  const ofQueue = (name: string): string | null => queueSettingOf(device, name)

  const scheduler = schedulerOf(device)
  const diskSchedulers = [...new Set(disksBelow(device).flatMap((disk) => schedulerOf(disk) ?? []))].sort().join(' + ')
  // NFS and FUSE have no queue, but they do read ahead.
  const readAhead = ofQueue('read_ahead_kb') ?? textOf(`${sys}/class/bdi/${number}/read_ahead_kb`)
  const writeCache = ofQueue('write_cache')

  return {
    ...(mount && { mountOptions: tuningOptionsOf(mount).join(',').slice(0, TEXT_MAX) }),
    ...(scheduler && { scheduler }),
    ...(diskSchedulers && { diskSchedulers }),
    ...(readAhead && { readAhead: `${readAhead}KiB` }),
    ...(writeCache && { writeCache }),
  }
}

/** `device`: its folder in /sys. A partition has the queue of its disk. */
function queueSettingOf(device: string, name: string): string | null {
  return textOf(`${device}/queue/${name}`) ?? textOf(`${device}/../queue/${name}`)
}

/** The file lists all schedulers, as in "none [mq-deadline] bfq". */
function schedulerOf(device: string): string | undefined {
  return queueSettingOf(device, 'scheduler')?.replace(/^.*\[(.*)\].*$/, '$1')
}

/** Returns the folders of the lowest disks below an LVM volume or a RAID. Their schedulers count, but the read-ahead of the top does. */
function disksBelow(device: string): string[] {
  return orElse(() => readdirSync(`${device}/slaves`), []).flatMap((name) => {
    const lower = disksBelow(`${device}/slaves/${name}`)
    return lower.length > 0 ? lower : `${device}/slaves/${name}`
  })
}

function tuningOptionsOf({ flags = [], options }: Mount): string[] {
  return [...new Set([...flags, ...options])].filter((option) => {
    const [name = '', value] = option.split('=')
    if (!PLAIN_OPTION.test(option)) return false

    return value === undefined || !(PRIVATE_NAME.test(name) || PASSING_NAME.test(name))
  })
}

function textOf(file: string): string | null {
  return orElse(() => readFileSync(file, 'utf8').trim().slice(0, 200), null)
}
