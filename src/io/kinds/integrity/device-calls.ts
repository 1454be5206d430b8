/** What one lane's thread does on a raw device. The agent holds the device for writing meanwhile: see engine/targets/plan-devices.ts. */

import { closeSync, constants, fstatSync, fsyncSync, openSync, readSync, writeSync } from 'node:fs'
import { IoError } from '../../../shared/io-errors.ts'
import type { Disk, Home } from '../../../work/kinds/integrity/data.ts'
import type { Containment } from '../../../work/types.ts'
import { type Device, describeMarks, isSameDevice, numberOf } from '../../stores/device/device.ts'
import { allowedDevice } from '../../stores/device/hold.ts'
import { homeOfDevice } from './disk.ts'

const { O_RDONLY, O_RDWR, O_DIRECT, O_NOFOLLOW } = constants

interface Opened {
  readonly device: Device
  readonly home: ReturnType<typeof homeOfDevice>
  /** By the flags of the open. udev looks at a device whenever a writer closes it, so they stay open. */
  readonly fds: Map<number, number>
}

/**
 * Returns the functions with which a lane's thread reads and writes objects on a raw device, with direct I/O. `buffer`: aligned to a page,
 * and as long as an object. `uri` must be the same in all their calls.
 */
export function deviceCalls(containment: Containment, buffer: Uint8Array, syncs: boolean) {
  let opened: Opened | null = null
  /** The device that the first write has found. Another one that gets its name later must not be written to. */
  let written: Disk | undefined

  function closeDevice(): void {
    const fds = [...(opened?.fds.values() ?? [])]
    opened = null
    for (const fd of fds) closeSync(fd)
  }

  function look(uri: string, expected: Disk | undefined): Opened {
    if (opened === null) {
      const device = allowedDevice(uri, containment)
      opened = { device, home: homeOfDevice(device), fds: new Map() }
    }
    const { disk } = opened.home
    if (expected === undefined || isSameDevice(expected, disk)) return opened
    const message = `${opened.device.path} is now another device: it was "${describeMarks(expected)}", and is "${describeMarks(disk)}"`
    closeDevice()
    throw new IoError('NOT_REACHABLE', `${message}. Use a name in /dev/disk/by-id, which survives a restart`)
  }

  /** After a failure, the device is opened again: it may have been removed and attached again. */
  function withDevice({ device, fds }: Opened, flags: number, action: (fd: number) => number): void {
    try {
      let fd = fds.get(flags)
      if (fd === undefined) {
        fd = openSync(device.path, flags | O_DIRECT | O_NOFOLLOW)
        fds.set(flags, fd)
        const isSame = numberOf(fstatSync(fd, { bigint: true }).rdev) === device.number
        if (!isSame) throw new IoError('NOT_REACHABLE', `${device.path} was replaced by another device`)
      }
      const bytes = action(fd)
      if (bytes < buffer.length) throw new IoError('NOT_REACHABLE', `${device.path} has become smaller`)
    } catch (error) {
      closeDevice()
      throw error
    }
  }

  return {
    closeDevice,
    findDevice: (uri: string, former?: Disk): Home => look(uri, former).home,

    /** Reads into `buffer`, and returns it. Null if nothing there is of this run. That only counts if the device is still `expected`. */
    readDevice(uri: string, offset: number, run: string, expected?: Disk): Uint8Array | null {
      withDevice(look(uri, undefined), O_RDONLY, (fd) => readSync(fd, buffer, 0, buffer.length, offset))
      if (Buffer.from(buffer.buffer, 0, buffer.length).includes(` run=${run} `)) return buffer
      look(uri, expected)
      return null
    },

    /** Writes what `buffer` holds. */
    writeDevice(uri: string, offset: number): void {
      const found = look(uri, written)
      written = found.home.disk
      withDevice(found, O_RDWR, (fd) => {
        const bytes = writeSync(fd, buffer, 0, buffer.length, offset)
        if (syncs) fsyncSync(fd)
        return bytes
      })
    },
  }
}
