import { describe, expect, it } from 'vitest'
import { laneTag, renameTag } from '../../../src/work/objects/collections.ts'
import { type Claim, Ownership } from '../../../src/work/objects/ownership.ts'
import { agentOf, context, objectSet, tree } from '../../io/works.ts'

const BASE = 'file:///mnt/data/'
const PUT = `${laneTag(context(), 0)}7`

function owning(claim: Partial<Claim>, owners = context()): Ownership {
  return new Ownership([{ objects: [], trees: [], putUris: [], sharing: 'concurrent', ...claim }], owners)
}

describe('a plan that puts', () => {
  const owned = owning({ putUris: [`${BASE}new-*`], putShards: 16 })

  it.each([`new-${PUT}`, `0a/new-${PUT}`, `new-${PUT}_d/0a/new-${PUT}`])('owns %s', (path) => {
    expect([owned.has(BASE + path), owned.isForeign(BASE + path)]).toEqual([true, false])
  })

  it.each(['sub', '10', '0a/sub'])(
    'only owns the names of its puts in %s/ if a stage chooses its subfolders',
    (dir) => {
      const deep = owning({ putUris: [`${BASE}new-`], deepPutUris: [`${BASE}new-`] })
      expect([owned, deep].map((one) => one.has(`${BASE}${dir}/new-${PUT}`))).toEqual([false, true])
    },
  )

  it.each([
    ['a copy of its object', `${BASE}copy-of-new-${PUT}`],
    ['a file in a folder with its tag', `${BASE}new-${PUT}/notes.txt`],
    ['its name in another folder', `file:///mnt/data2/new-${PUT}`],
    ['the put of another run with its ID, in a subfolder', `${BASE}sub/${PUT}`],
    ['the put of another run', `${BASE}new-${laneTag(context({ run: 'other' }), 0)}7`],
  ])("doesn't own %s", (_, uri) => {
    expect([owned.has(uri), owned.isForeign(uri)]).toEqual([false, true])
  })

  it('knows its puts through another way of the same entry', () => {
    const mount = 'file:///mnt2/data/'

    expect(owned.isForeignIn(mount, `new-${PUT}`, [BASE, mount])).toBe(false)
    expect(owned.isForeignIn(mount, `new-${PUT}`, [mount])).toBe(true)
    expect(owned.isForeignIn(mount, 'new-notes.txt', [BASE, mount])).toBe(true)
  })

  it.each(['.paceline-in-use', `${PUT}_renamed_0_1`])(
    'neither owns nor objects to %s, a mark or a renamed file',
    (name) => {
      expect([owned.has(BASE + name), owned.isForeign(BASE + name)]).toEqual([false, false])
    },
  )

  it("doesn't own a file that a rename has left in the folder of its puts", () => {
    const inFolder = owning({ putUris: [BASE] })
    expect([PUT, `${renameTag(context())}0_7`].map((name) => inFolder.has(BASE + name))).toEqual([true, false])
  })

  it('owns its files through direct:// too', () => {
    expect([owned.putsInto('direct:///mnt/data/'), owned.has(`direct:///mnt/data/new-${PUT}`)]).toEqual([true, true])
    expect(owned.putsInto('file:///mnt/')).toBe(false)
  })
})

describe('a plan that prepares', () => {
  it('owns only the numbers that it names', () => {
    const owned = owning({ objects: [objectSet(BASE, { count: 2 })] })
    const numbers = ['00000000', '00000001', '00000002', '1', '-0000001', '']
    expect(numbers.filter((number) => owned.has(`${BASE}prepared-${number}.dat`))).toEqual(['00000000', '00000001'])
  })

  it('owns each object only at the endpoint where it creates it', () => {
    const baseUris = ['s3://one:9000/bucket/', 's3://two:9000/bucket/']
    const owned = owning({ objects: [objectSet('', { baseUris, count: 2 })] })
    expect(baseUris.map((base) => owned.has(`${base}prepared-00000000.dat`))).toEqual([true, false])
    expect(baseUris.map((base) => owned.has(`${base}prepared-00000001.dat`))).toEqual([false, true])
  })

  it.each([
    ['v2%d.dat', 'v22.dat', 'v23.dat'],
    ['%d00', '200', '300'],
    ['f%3d', 'f  2', 'f2'],
  ])('finds the number in a name with the mask %s', (fileMask, own, other) => {
    const owned = owning({ trees: [tree(BASE, { width: 1, depth: 1, filesPerDir: 3, fileMask })] })
    expect([own, other].map((name) => owned.has(`${BASE}d1_w1.dir/${name}`))).toEqual([true, false])
  })

  it("in isolated mode owns the objects of all agents, but nothing else in the agents' folders", () => {
    const owners = agentOf(['a', 'b'], 0, { heirOf: ['lost'] })
    const owned = owning({ objects: [objectSet(BASE, { count: 1 })], sharing: 'isolated' }, owners)
    const folders = ['a/', 'b/', 'lost/', 'c/', '']
    expect(folders.filter((folder) => owned.has(`${BASE}${folder}prepared-00000000.dat`))).toEqual([
      'a/',
      'b/',
      'lost/',
    ])
    expect(owned.isForeign(`${BASE}a/notes.txt`)).toBe(true)
  })
})

it('a folder may show the objects of the same folder below another endpoint', () => {
  const owned = new Ownership([], { run: 'run', agent: 'a', agents: ['a'] })
  const endpoints = ['file:///one/', 'file:///two']

  expect(owned.aliasesOf('file:///one/data/', endpoints)).toEqual(['file:///one/data/', 'file:///two/data/'])
  expect(owned.aliasesOf('file:///other/data/', endpoints)).toEqual(['file:///other/data/'])
})
