/** Ports in lists of hosts, the lines of a hosts file, and long lists. */

import { describe, expect, it } from 'vitest'
import { agentNameOf, inRanges, nameHosts, readHostList } from '../../../../src/cli/launch/remote/host-list.ts'
import { readHostsFile } from '../../../../src/cli/launch/remote/hosts-file.ts'
import { sshCommand } from '../../../../src/cli/launch/ssh/route.ts'

const numbered = (count: number, nameOf: (number: number) => string): string[] =>
  Array.from({ length: count }, (_, at) => nameOf(at + 1))

it.each([
  ['node1:22', 'ssh -p 22 node1', 'node1'],
  ['ann@node1.example.com:2222', 'ssh -p 2222 ann@node1.example.com', 'node1'],
  ['ssh://ann@node1:222', 'ssh -p 222 ann@node1', 'node1'],
  ['ann@site@node1', 'ssh ann@site@node1', 'node1'],
  ['10.0.0.1:2222', 'ssh -p 2222 10.0.0.1', '10.0.0.1'],
  ['fd00::1', 'ssh fd00::1', 'fd00--1'],
  ['ann@[fd00::1]:2222', 'ssh -p 2222 ann@fd00::1', 'fd00--1'],
])('%s is reached by "%s", and has the agent %s', (target, command, name) => {
  expect(readHostList(target)).toEqual([target])
  expect(sshCommand(target)).toBe(command)
  expect(agentNameOf(target)).toBe(name)
})

it.each(['node1:0', 'node1:65536'])('the port of %s is refused', (target) => {
  expect(() => readHostList(target)).toThrow('from 1 to 65535')
})

describe('a hosts file', () => {
  it.each([
    ['ann@node1:2222', 'ann@node1:2222'],
    ['ssh://node1:222', 'ssh://node1:222'],
    ['node[1-2]:2222, other:2200', 'node1:2222 node2:2222 other:2200'],
    ['n1.east n1.west n10, n1', 'n1.east n1.west n10 n1'],
    ['a b,c n[1,3]', 'a b c n1 n3'],
    ['10.0.0.1 10.0.0.2 ann@10.0.0.3', '10.0.0.1 10.0.0.2 ann@10.0.0.3'],
    ['10.0.0.1, node2 # rack 4', '10.0.0.1 node2'],
    ['10.0.0.1 slots=4', '10.0.0.1'],
  ])('takes "%s" without a note', (line, targets) => {
    expect(readHostsFile(line)).toEqual({ targets: targets.split(' '), note: null })
  })

  it('takes up to three digits for slots, and says once how to give such a port', () => {
    const { targets, note } = readHostsFile('a\nann@b:222\nc[1-2]:4,d:16\n')
    expect(targets).toEqual(['a', 'ann@b', 'c1', 'c2', 'd'])
    expect(note).toMatch(/line 2 .*222 counts as a number of slots.* ssh:\/\/ann@b:222$/)
  })

  it.each([
    ['10.0.0.2 node2', 'the address 10.0.0.2 stands beside the name node2'],
    ['node2\tfd00::2', 'the address fd00::2 stands beside the name node2'],
    ['node2.example.com node2', 'node2 stands beside its full name'],
    ['ann@NODE2\tnode2.example.com', 'ann@NODE2 stands beside its full name'],
    ['node2 4', '4 is not the name of a host'],
    ['16', '16 is not the name of a host'],
    ['node2:abc', '"node2:abc" is not the name of a host'],
    ['ann@', '"ann@" is not the name of a host'],
    ['./more-hosts', '"./more-hosts" is a path'],
    ['node2:99999', 'the port in "node2:99999"'],
  ])('refuses "%s" with the number of its line', (line, why) => {
    expect(() => readHostsFile(`# hosts\nnode1\n${line}\n`)).toThrow(`line 3: ${why}`)
  })

  it('may repeat each of 1,000 hosts for its slots, but have no more hosts', () => {
    const hosts = numbered(1000, (number) => `node${number}`)
    expect(readHostsFile(hosts.flatMap((host) => [host, host]).join('\n')).targets).toEqual(hosts)
    expect(() => readHostsFile([...hosts, 'more'].join('\n'))).toThrow('more than 1000 hosts')
  })
})

describe('a long list', () => {
  it.each([
    ['node[0001-1000].dc2', numbered(1000, (number) => `node${String(number).padStart(4, '0')}.dc2`)],
    ['ann@10.0.0.[1-200]:2222', numbered(200, (number) => `ann@10.0.0.${number}:2222`)],
    ['localhost:[2201-2220]', numbered(20, (number) => `localhost:${2200 + number}`)],
    ['n9,n[1-8],[fd00::1],n08', ['n9', ...numbered(8, (number) => `n${number}`), '[fd00::1]', 'n08']],
  ])('becomes %s, which means the same hosts in the same order', (text, targets) => {
    expect(inRanges(targets).join()).toBe(text)
    expect(readHostList(text)).toEqual(targets)
  })

  it('stays short in a sentence if it has no ranges', () => {
    expect(nameHosts(numbered(1000, (number) => `n${2 * number}`))).toMatch(/^n2, n4, .*, n32 and 984 more$/)
  })
})
