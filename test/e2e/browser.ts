/** Opens pages in Debian's Chromium and checks their layout and accessibility. */

import { existsSync, readFileSync } from 'node:fs'
import { mkdir, readFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import path from 'node:path'
import { type Browser, chromium, type Page } from 'playwright-core'
import { expect } from 'vitest'

const CHROMIUM = '/usr/bin/chromium'
const FLAGS = ['--no-sandbox', '--disable-gpu', '--disable-quic', '--no-first-run', '--disable-sync']
const QUIET = ['--disable-background-networking', '--disable-component-update']

const HEIGHT = 900

export const SCREENS = [
  { width: 1400, scheme: 'light' },
  { width: 1400, scheme: 'dark' },
  { width: 390, scheme: 'light' },
  { width: 390, scheme: 'dark' },
] as const
export type BrowserScreen = (typeof SCREENS)[number]

export const hasChromium = existsSync(CHROMIUM)
if (!hasChromium) process.stderr.write(`Skipping browser tests: ${CHROMIUM} is missing\n`)

export async function launch(): Promise<Browser> {
  return await chromium.launch({ executablePath: CHROMIUM, args: [...FLAGS, ...QUIET] })
}

/** Opens a page; an error in its scripts fails the test. */
export async function openPage(
  browser: Browser,
  url: string,
  { width, scheme, offline = false }: BrowserScreen & { readonly offline?: boolean },
): Promise<Page> {
  const page = await browser.newPage({ viewport: { width, height: HEIGHT }, colorScheme: scheme, offline })
  page.on('pageerror', (error) => {
    throw error
  })
  await page.goto(url)
  return page
}

/** Shows the page on another screen, saves a screenshot in `artifacts/`, and runs axe-core on it. */
export async function expectFitAndAccessible(
  page: Page,
  name: string,
  { width, scheme }: BrowserScreen,
): Promise<void> {
  await page.setViewportSize({ width, height: HEIGHT })
  await page.emulateMedia({ colorScheme: scheme })
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(width)
  const shots = path.resolve(import.meta.dirname ?? 'test/e2e', '../../artifacts')
  await mkdir(shots, { recursive: true })
  await page.screenshot({ path: path.join(shots, `${name}-${width}-${scheme}.png`), fullPage: true })
  if (!(await page.evaluate('"axe" in globalThis'))) {
    await page.evaluate(await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8'))
  }
  const found: { violations: { id: string; impact: string; nodes: { html: string }[] }[] } = await page.evaluate(
    "axe.run({ resultTypes: ['violations'] })",
  )
  const serious = found.violations.filter(({ impact }) => impact === 'serious' || impact === 'critical')
  expect(serious.map(({ id, nodes }) => [id, nodes.map(({ html }) => html)])).toEqual([])
}

/** Each chart has a button, and its picture has more colours than an empty one. */
export async function expectPictures(page: Page): Promise<void> {
  const buttons = await page.locator('button:text-is("PNG"):visible').all()
  expect(buttons.length).toBeGreaterThan(2)
  expect(buttons).toHaveLength(await page.locator(':is(.chart, .timeline, .host-stage):visible').count())

  for (const button of buttons) {
    const [saved] = await Promise.all([page.waitForEvent('download'), button.click()])
    const colours = await page.evaluate(`(async () => {
      const image = new Image()
      image.src = 'data:image/png;base64,${readFileSync(await saved.path(), 'base64')}'
      await image.decode()
      const context = new OffscreenCanvas(image.width, image.height).getContext('2d')
      context.drawImage(image, 0, 0)
      return new Set(new Uint32Array(context.getImageData(0, 0, image.width, image.height).data.buffer)).size
    })()`)
    expect(colours, saved.suggestedFilename()).toBeGreaterThan(50)
  }
}
