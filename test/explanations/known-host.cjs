// Loaded into each process of a run. It makes the agents believe in the host that PACELINE_TEST_HOST describes: see KnownHost in known.ts.
// So a run finds the same bottleneck on an idle machine and on a starved one, and takes no CPU time to do so.
const fs = require('node:fs')
const { syncBuiltinESMExports } = require('node:module')
const { Socket } = require('node:net')
const { availableParallelism } = require('node:os')

const {
  port,
  cpus = 8,
  usable = cpus,
  busy = 0,
  quota,
  requestMs = 0,
  linkMbps,
} = JSON.parse(process.env.PACELINE_TEST_HOST)

const ticks = (share) => Math.round((share * Number(process.hrtime.bigint())) / 1e7)
const coreLine = (share, at) => `cpu${at} ${ticks(share)} 0 0 ${ticks(1 - share)} 0 0 0 0 0 0\n`

const FILES = {
  '/proc/stat': () => Array.from({ length: cpus }, (_, at) => coreLine(at < usable ? busy : 0, at)).join(''),
  '/proc/self/status': (text) => text.replace(/^(Cpus_allowed_list:).*/m, `$1\t0-${usable - 1}`),
  '/proc/self/cgroup': () => '0::/\n',
  '/proc/self/mountinfo': (text) =>
    `${text.replace(/^.* - cgroup2? .*\n/gm, '')}1 0 0:1 / /known rw - cgroup2 cgroup2 rw\n`,
  '/known/cpu.max': () => `${quota === undefined ? 'max' : quota * 100_000} 100000\n`,
  // A period has ten ticks, and the quota is used up in each.
  '/known/cpu.stat': () => `nr_throttled ${quota === undefined ? 0 : ticks(0.1)}\n`,
}

if (linkMbps !== undefined) {
  for (const card of ['eth0', 'eth1']) FILES[`/sys/class/net/${card}/speed`] = () => `${linkMbps}\n`
  const list = fs.readdirSync
  fs.readdirSync = (folder, ...rest) =>
    /^\/sys\/devices\/virtual\/net\/eth[01]$/.test(folder) ? [] : list(folder, ...rest)
}

// The agent itself keeps the CPUs busy, and no other program.
if (busy > 0) process.cpuUsage = () => ({ user: 1e4 * ticks(busy) * availableParallelism(), system: 0 })

const read = fs.readFileSync
fs.readFileSync = (file, ...rest) => {
  if (!Object.hasOwn(FILES, file)) return read(file, ...rest)
  return FILES[file](file.startsWith('/proc/') ? read(file, 'utf8') : '')
}
syncBuiltinESMExports()

// A thread that sleeps here can't serve its other lanes, just as if it computed.
const { write } = Socket.prototype
const never = new Int32Array(new SharedArrayBuffer(4))
Socket.prototype.write = function (...values) {
  if (requestMs > 0 && this.remotePort === port) Atomics.wait(never, 0, 0, requestMs)
  return write.apply(this, values)
}
