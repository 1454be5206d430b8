/** What small servers reply. */

/** The text of a machine with one core, one interface and one disk, after it has run for `seconds`. */
export function exporterText(seconds: number, disk = 'sda'): string {
  const diskSeries = [
    'reads_completed',
    'writes_completed',
    'read_bytes',
    'written_bytes',
    'read_time_seconds',
    'write_time_seconds',
  ]
  const lines = [
    '# HELP node_cpu_seconds_total Seconds the CPUs spent in each mode.',
    'node_boot_time_seconds 1.7e+09',
    `node_cpu_seconds_total{cpu="0",mode="idle"} ${0.75 * seconds}`,
    `node_cpu_seconds_total{cpu="0",mode="user"} ${0.25 * seconds}`,
    ...diskSeries.map((name) => `node_disk_${name}_total{device="${disk}"} ${Math.floor(100 * seconds)}`),
    `node_netstat_Tcp_OutSegs ${Math.floor(100 * seconds)}`,
    'node_netstat_Tcp_RetransSegs 0',
    `node_network_receive_bytes_total{device="eth0"} ${Math.floor(1000 * seconds)}`,
    'node_network_speed_bytes{device="eth0"} 1.25e+08',
    `node_network_transmit_bytes_total{device="eth0"} ${Math.floor(2000 * seconds)}`,
  ]
  return `${lines.join('\n')}\n`
}

/** The reply of a similar machine over SSH. It also has a partition, and a volume that only /sys shows to be stacked. */
export function shellText(seconds: number): string {
  const disk = (name: string): string =>
    `   8 0 ${name} ${Array(11)
      .fill(100 * seconds)
      .join(' ')}`
  const files = {
    facts: '/sys/class/net/eth0/speed:1000\n/sys/class/block/vol/slaves/sda',
    '/proc/uptime': `${seconds}.00 5.00`,
    '/proc/stat': `cpu  1 0 0 3\ncpu0 ${25 * seconds} 0 0 ${75 * seconds} 0 0 0 0 0 0\nintr 5 0 0`,
    '/proc/diskstats': ['sda', 'sda1', 'vol'].map(disk).join('\n'),
    '/proc/net/dev': `  eth0: ${1000 * seconds} 0 0 0 0 0 0 0 ${2000 * seconds} 0 0 0 0 0 0 0`,
    '/proc/net/snmp': `Ip: 1 2 3 4 5 6 7 8 9\nTcp: OutSegs RetransSegs\nTcp: ${100 * seconds} 0`,
    '/proc/sys/kernel/random/boot_id': 'b007',
  }
  const sections = Object.entries(files).map(([name, text]) => `\n==> ${name} <==\n${text}\n`)
  return `cpu9 1 2 3 4\nWelcome: ${sections.join('')}\n==> /dev/null <==\n`
}
