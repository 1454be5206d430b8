import { describe, expect, it } from 'vitest'
import { parseCommandLine } from '../../../../src/cli/arguments/parse-arguments.ts'
import { ExporterSource } from '../../../../src/cli/launch/servers/exporter-source.ts'
import { secondsOfRound } from '../../../../src/cli/launch/servers/pace.ts'
import { readServerList } from '../../../../src/cli/launch/servers/server-list.ts'
import { shellReplyIn } from '../../../../src/cli/launch/servers/shell-reply.ts'
import { REPLY_BYTES_MAX } from '../../../../src/cli/launch/servers/source.ts'
import { exporterReadingIn } from '../../../../src/work/machines/exporter.ts'
import { startMock } from './mock-exporter.ts'
import { exporterText, shellText } from './texts.ts'

describe('the list', () => {
  it.each([
    ['store[1-2],admin@db.example.com:2222', ['store1', 'store2', 'db']],
    ['ssh://a:9100', ['a']],
    ['http://s[08-09]:9100/metrics?token=x', ['s08', 's09']],
    ['n.east n.west http://10.0.0.1:[9100-9101]', ['n.east', 'n.west', '10.0.0.1:9100', '10.0.0.1:9101']],
    ['https://proxy/node[1-2],http://[::1]:9100', ['proxy/node1', 'proxy/node2', '[::1]']],
  ])('%s has short names', (list, names) => {
    expect(readServerList(list).map(({ name }) => name)).toEqual(names)
  })

  it.each([
    ['a,root@a', 'a is listed twice'],
    ['http://a/m?x=1,http://a/m?x=2', 'a/m is listed twice'],
    ['-oProxyCommand', 'not the name of a host'],
    ['a:9100/metrics', 'write http://a:9100/metrics'],
    ['a[1-2]:9100', '"a1:9100" has the port of node_exporter, so write http://'],
    ['ftp://a', 'neither a host nor a URL'],
    ['s[1-1001]', 'more than 1000 servers'],
    ['s[a-b]', 'not a range'],
    [',', 'there are none'],
  ])('%s is refused', (list, words) => {
    expect(() => readServerList(list)).toThrow(words)
  })

  it.each(['http://u:secret@a', 'b,https://secret@a/m', 'u:secret@a', 'ssh://u:secret@a', 'http://u:secret,/x@a'])(
    'the password in %s is refused, and not repeated',
    (list) => {
      expect(() => parseCommandLine(['run', '--servers', list], {})).toThrow(
        /^--servers: must have no password(?!.*secret)/,
      )
    },
  )

  it.each(['http://a:9100,root@b', 'a:22,ssh://root@b:22', 'fe80::1,root@b', 'http://a/m?to=x@y'])(
    '%s has no password',
    (list) => {
      expect(parseCommandLine(['run', '--servers', list], {})).toMatchObject({ options: { servers: list } })
    },
  )

  it.each(['run --hosts a', 'load /x put --hosts a', 'profile /x --hosts a', 'submit p.yaml --run-id r'])(
    '%s --detach points to --attach',
    (line) => {
      expect(() => parseCommandLine([...line.split(' '), '--detach', '--servers', 's'], {})).toThrow(
        /--servers.*--attach/,
      )
    },
  )
})

describe("node_exporter's text", () => {
  const text = exporterText(100)

  it('gives the counters, also with timestamps, further labels and other line ends', () => {
    const reading = exporterReadingIn(text)
    expect(reading).toMatchObject({
      bootSeconds: 1.7e9,
      links: [{ name: 'eth0', receivedBytes: 100_000, sentBytes: 200_000 }],
      facts: { speeds: new Map([['eth0', 1.25e8]]) },
      disks: [{ name: 'sda', reads: 10_000, readMs: 1e7 }],
      tcp: { sent: 10_000, retransmitted: 0 },
    })
    expect(reading.cores?.get(0)).toMatchObject({ busy: 25, total: 100 })
    const other = text
      .replaceAll('{', '{old_device="x",note="a,device=\\"b\\"} 1",')
      .replaceAll('\n', ' 1700000000000\r\n')
    expect(exporterReadingIn(other)).toEqual(reading)
  })

  it.each(['NaN', '+Inf', '-1', 'x'])('a counter of %s makes its part unknown', (value) => {
    const reading = exporterReadingIn(text.replace(/(?<=read_bytes_total\S+ )\d+/, value))
    expect([reading.disks, reading.links?.length]).toEqual([undefined, 1])
  })

  it('a cut last line is no counter, and a negative speed is unknown', () => {
    expect(exporterReadingIn(text.slice(0, -3)).links).toBeUndefined()
    expect(exporterReadingIn(text.replace('1.25e+08', '-125000')).facts.speeds.size).toBe(0)
  })

  it.each([
    [200, `${text}${text}`, 'several machines'],
    [200, '<html>', 'no counters of node_exporter'],
    [200, '#'.repeat(REPLY_BYTES_MAX + 1), 'more than 8 MiB'],
    [401, text, 'sends no password'],
    [403, text, "check that this is node_exporter's port"],
    [400, text, 'whether it needs https://'],
    [500, text, 'the status 500'],
  ])('a reply is refused: %#', async (status, body, words) => {
    await using mock = await startMock((response) => void response.writeHead(status).end(body))
    const source = new ExporterSource(new URL(mock.address))
    await expect(source.read(new AbortController().signal).finally(() => source.close())).rejects.toThrow(words)
  })

  it('https:// for a server without TLS says what to write', async () => {
    await using mock = await startMock()
    const source = new ExporterSource(new URL(mock.address.replace('http:', 'https:')))
    await expect(source.read(new AbortController().signal).finally(() => source.close())).rejects.toThrow(
      /^it doesn't use TLS; write http:/,
    )
  })

  it("counts FreeBSD's interrupts as work", () => {
    const reading = exporterReadingIn(`${text}node_cpu_seconds_total{cpu="0",mode="interrupt"} 100\n`)
    expect(reading.cores?.get(0)).toMatchObject({ busy: 125, total: 200 })
  })

  it.each([
    ['disabled collector: netclass', 'netclass', '?collect%5B%5D=cpu&token=x'],
    ['Bad Request', 'cpu, netclass', '?token=x'],
  ])('is read without a collect[] that is refused with "%s"', async (why, refused, query) => {
    await using mock = await startMock(
      (response) =>
        void (response.req.url?.includes('netclass') ? response.writeHead(400).end(why) : response.end(text)),
    )
    const source = new ExporterSource(new URL(`${mock.address}?collect[]=cpu&collect[]=netclass&token=x`))
    const replies = [await source.read(new AbortController().signal), await source.read(new AbortController().signal)]
    await source.close()

    expect(replies[0]).toMatchObject({
      disks: [{ name: 'sda' }],
      warnings: [expect.stringContaining(`collect[] for ${refused},`)],
    })
    expect(mock.paths.slice(1)).toEqual(Array(2).fill(`/metrics${query}`))
  })

  it('a corrected clock is no restart', async () => {
    const boots = ['1700000000', '1700000001', '1700000500']
    await using mock = await startMock((response) => void response.end(text.replace('1.7e+09', boots.shift() ?? '')))
    const source = new ExporterSource(new URL(mock.address))
    const read = async () => (await source.read(new AbortController().signal)).bootId
    const [first, second, third] = [await read(), await read(), await read()]
    await source.close()
    expect([first === second, second === third]).toEqual([true, false])
  })
})

it("a shell's reply has no greeting and no stacked device, and later replies keep its facts", () => {
  const first = shellReplyIn(shellText(100), undefined)
  const second = shellReplyIn(shellText(101).replace('==> facts <==', ''), first.facts)
  expect([...(second.cores?.keys() ?? [])]).toEqual([0])
  expect(second).toMatchObject({ atSeconds: 101, bootId: 'b007', disks: [{ name: 'sda' }] })
  expect(second.links).toEqual([{ name: 'eth0', receivedBytes: 101_000, sentBytes: 202_000, speed: 1.25e8 }])
})

it("a shell that sees its host's /sys has no speed for an interface with the same name", () => {
  const ofHost = '/sys/class/net/eth0/device\n/sys/devices/virtual/net/docker0\n'
  const { links } = shellReplyIn(shellText(100).replace('==> facts <==\n', `$&${ofHost}`), undefined)
  expect(links).toEqual([{ name: 'eth0', receivedBytes: 100_000, sentBytes: 200_000 }])
})

it('100 usual servers are read each second, and each kind of cost slows the reading down', () => {
  const usual = { servers: 100, replyBytes: 100 * 60_000, sshBytes: 20_000, fileBytes: 100 * 1700 }
  const secondsOf = (round: Partial<typeof usual>): number => secondsOfRound({ ...usual, ...round }, 256 * 1024)
  expect(secondsOf({})).toBeLessThanOrEqual(1)
  for (const [key, cost] of Object.entries(usual)) expect(secondsOf({ [key]: 10 * cost }), key).toBeGreaterThan(2)
})
