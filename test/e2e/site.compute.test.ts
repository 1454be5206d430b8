/** `npm run docs:site` builds a site whose links lead somewhere, and whose search finds readers' words. It needs the npm registry. */

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { headingsIn } from '../../docs/sections/markdown.ts'
import { pages, read, root } from '../docs/pages.ts'
import { hasChromium, launch, openPage, SCREENS } from './browser.ts'

/** GitHub Pages shows a repository's site under such a path. */
const BASE = '/paceline/'
const TYPES: Readonly<Record<string, string>> = { '.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css' }

const out = mkdtempSync(path.join(tmpdir(), 'paceline-site-'))
const site = path.join(out, 'site')

/** The file that a web server would send. Null if there is none. */
function fileAt({ pathname }: URL): string | null {
  const file = path.join(site, decodeURIComponent(pathname.slice(BASE.length)))
  if (!pathname.startsWith(BASE) || !existsSync(file)) return null
  return statSync(file).isDirectory() ? path.join(file, 'index.html') : file
}

beforeAll(async () => {
  await promisify(execFile)('npm', ['run', 'docs:site', '--', '--base', BASE, '--out', out], { cwd: root })
}, 600_000)
afterAll(() => rmSync(out, { recursive: true }))

it('the site has every page of the manual', () => {
  const names = pages.map((page) => page.replace('README.md', 'index.md').replace(/\.md$/, '.html'))
  expect(names.filter((name) => !existsSync(path.join(site, name)))).toEqual([])
})

it('no link, anchor, picture or script of the site is dead', () => {
  const links = globSync('**/*.html', { cwd: site }).flatMap((page) => {
    const found = readFileSync(path.join(site, page), 'utf8').matchAll(
      /<(?:a|img|script|link)\b[^>]* (?:href|src)="([^"]+)"/g,
    )
    return [...found].map(([, target = '']) => ({ page, url: new URL(target, `http://site${BASE}${page}`) }))
  })
  const inside = links.filter(({ url }) => url.host === 'site')
  const dead = [...Map.groupBy(inside, ({ url }) => url.href).values()].filter(([link]) => {
    const file = link && fileAt(link.url)
    if (!file || !existsSync(file)) return true
    return (
      link.url.hash !== '' && !readFileSync(file, 'utf8').includes(`id="${decodeURIComponent(link.url.hash.slice(1))}"`)
    )
  })

  expect(inside.length).toBeGreaterThan(1000)
  expect(dead.map(([link]) => `${link?.page}: ${link?.url.pathname}${link?.url.hash}`)).toEqual([])
})

describe.skipIf(!hasChromium)('in Chromium', () => {
  let server: Server
  let browser: Browser
  beforeAll(async () => {
    server = createServer((request, response) => {
      const file = fileAt(new URL(request.url ?? '', 'http://site'))
      if (file === null) response.writeHead(404).end()
      else response.writeHead(200, { 'content-type': TYPES[path.extname(file)] ?? '' }).end(readFileSync(file))
    }).listen(0, '127.0.0.1')
    await once(server, 'listening')
    browser = await launch()
  })
  afterAll(async () => {
    await browser?.close()
    server?.close()
  })

  it.each([
    ['multipart', 'object-storage'],
    ['S3 credentials', 'object-storage'],
    ['credentials s3', 'object-storage'],
    ['compare runs', 'compare'],
    ['read latency', 'results'],
    ['queue depth', 'load'],
    ['coordinated omission', 'load'],
  ])('the search for "%s" leads to %s, which survives a reload, and asks no other host', async (words, name) => {
    const origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    const page = await openPage(browser, 'about:blank', SCREENS[0])
    const asked: string[] = []
    page.on('request', (request) => asked.push(request.url()))
    await page.goto(origin + BASE, { waitUntil: 'networkidle' })

    await page.getByRole('button', { name: 'Search' }).click()
    await page.getByRole('searchbox').fill(words)
    const hit = page.getByRole('listbox').locator(`a[href*="/guide/${name}.html"]`).first()
    await hit.waitFor()
    await page.screenshot({ path: path.join(root, 'artifacts', `site-${name}.png`) })
    await hit.click()
    await page.waitForURL(new RegExp(`${BASE}docs/guide/${name}`))

    expect((await page.reload())?.status()).toBe(200)
    const title = headingsIn(read(`docs/guide/${name}.md`))[0]?.text
    expect(await page.getByRole('heading', { level: 1 }).textContent()).toContain(title)
    expect(asked.filter((url) => /^https?:/.test(url) && !url.startsWith(origin))).toEqual([])
    await page.close()
  })
})
