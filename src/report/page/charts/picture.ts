/** Saves any chart as a PNG, whether it is made of elements, of SVG or of a canvas. The browser draws a copy of it into an image. */

import { h } from '../dom.ts'
import { download, fileName } from '../share.ts'
import { colour } from '../theme.ts'

/** Around the chart, CSS pixels. */
const MARGIN = 24
/** Pixels of the picture for each CSS pixel, so that it is sharp on a slide. */
const SCALE = 2
/** Browsers draw nothing on a much larger canvas. */
const PIXELS_MAX = 16_000
/** XML allows none of these, but names may have them. */
const NOT_IN_XML = /[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu

/** Draws a button that saves the enclosing element of the class `pictured` as a PNG. `titleOf` gives the title for the name of the file. */
export function pictureButton(label: string, titleOf = (): string => label): HTMLElement {
  const onclick = (event: Event): void => {
    const button = event.currentTarget as HTMLElement
    pictureOf(button.closest('.pictured') as HTMLElement).then(
      (picture) => download(fileName(titleOf(), 'png'), picture),
      () => button.replaceChildren("This browser can't save it"),
    )
  }
  return h('button', { type: 'button', class: 'save', 'aria-label': `Save as PNG: ${label}`, onclick }, 'PNG')
}

async function pictureOf(chart: HTMLElement): Promise<Blob> {
  const box = chart.getBoundingClientRect()
  const width = Math.max(box.width, chart.querySelector('.scroll')?.scrollWidth ?? 0)

  const image = new Image()
  image.src = `data:image/svg+xml,${encodeURIComponent(svgOf(chart, width, box.height + MARGIN))}`
  await image.decode()

  const scale = Math.min(SCALE, PIXELS_MAX / (Math.max(width, box.height) + 2 * MARGIN))
  const canvas = h('canvas', {
    width: Math.ceil(scale * (width + 2 * MARGIN)),
    height: Math.ceil(scale * (box.height + 2 * MARGIN)),
  })
  const context = canvas.getContext('2d')
  if (context === null) throw new Error('There is no canvas')

  context.fillStyle = colour('surface')
  context.fillRect(0, 0, canvas.width, canvas.height)
  context.scale(scale, scale)
  context.drawImage(image, MARGIN, MARGIN)

  // The copy of a canvas is empty.
  for (const plot of chart.querySelectorAll('canvas')) {
    const own = plot.getBoundingClientRect()
    context.drawImage(plot, MARGIN + own.x - box.x, MARGIN + own.y - box.y, own.width, own.height)
  }

  return await new Promise((resolve, reject) =>
    canvas.toBlob((blob) => (blob === null ? reject(new Error('There is no picture')) : resolve(blob))),
  )
}

/** The image has the page's styles, its theme and its width, so the copy looks like the chart. */
function svgOf(chart: HTMLElement, width: number, height: number): string {
  const copy = chart.cloneNode(true) as HTMLElement
  Object.assign(copy.style, { width: `${width}px`, margin: '0' })
  for (const control of copy.querySelectorAll<HTMLElement>('.save, .readout')) control.style.visibility = 'hidden'

  const { theme } = document.documentElement.dataset
  const isDark = theme === 'dark' || (theme !== 'light' && matchMedia('(prefers-color-scheme: dark)').matches)
  const styles = h('style', {}, document.querySelector('style')?.textContent)
  const body = h('body', { style: { background: 'none' } }, styles, copy)

  const content = new XMLSerializer().serializeToString(body).replace(NOT_IN_XML, '\ufffd')
  const attributes = `width="${Math.max(innerWidth, width)}" height="${height}" data-theme="${isDark ? 'dark' : 'light'}"`
  return `<svg xmlns="http://www.w3.org/2000/svg" ${attributes}><foreignObject width="100%" height="100%">${content}</foreignObject></svg>`
}
