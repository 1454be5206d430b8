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
  const { copy, width, height, plots } = copyOf(chart)

  const image = new Image()
  image.src = `data:image/svg+xml,${encodeURIComponent(svgOf(copy, width, height + MARGIN))}`
  await image.decode()

  const scale = Math.min(SCALE, PIXELS_MAX / (Math.max(width, height) + 2 * MARGIN))
  const canvas = h('canvas', {
    width: Math.ceil(scale * (width + 2 * MARGIN)),
    height: Math.ceil(scale * (height + 2 * MARGIN)),
  })
  const context = canvas.getContext('2d')
  if (context === null) throw new Error('There is no canvas')

  context.fillStyle = colour('surface')
  context.fillRect(0, 0, canvas.width, canvas.height)
  context.scale(scale, scale)
  context.drawImage(image, MARGIN, MARGIN)

  for (const { source, box } of plots) context.drawImage(source, MARGIN + box.x, MARGIN + box.y, box.width, box.height)

  return await new Promise((resolve, reject) =>
    canvas.toBlob((blob) => (blob === null ? reject(new Error('There is no picture')) : resolve(blob))),
  )
}

/** A chart as it looks by itself. Lengths are CSS pixels. */
interface Copy {
  readonly copy: HTMLElement
  readonly width: number
  readonly height: number
  /** The copy of a canvas is empty, so each canvas of the chart is painted into its box in the copy. */
  readonly plots: readonly { readonly source: HTMLCanvasElement; readonly box: DOMRect }[]
}

/**
 * Copies a chart, and measures the copy. A section may hide or move parts of its charts to save room, such as the load and the legend. The
 * picture has no section around it, so it has all parts, and another layout.
 */
function copyOf(chart: HTMLElement): Copy {
  const width = Math.max(chart.getBoundingClientRect().width, chart.querySelector('.scroll')?.scrollWidth ?? 0)
  const copy = chart.cloneNode(true) as HTMLElement
  Object.assign(copy.style, { width: `${width}px`, margin: '0' })
  for (const control of copy.querySelectorAll('.save, .readout')) control.remove()
  // A frame keeps room for a plot that isn't drawn yet.
  for (const frame of copy.querySelectorAll<HTMLElement>('.frame')) frame.style.minHeight = '0'

  const holder = document.body.appendChild(h('div', { style: { position: 'fixed', top: '0', left: '0' } }, copy))
  const { height } = holder.getBoundingClientRect()
  const boxes = [...copy.querySelectorAll('canvas')].map((plot) => plot.getBoundingClientRect())
  holder.remove()

  const plots = [...chart.querySelectorAll('canvas')].map((source, at) => ({ source, box: boxes[at] ?? new DOMRect() }))
  return { copy, width, height, plots }
}

/** The image has the page's styles, its theme and its width, so the copy is laid out as it was measured. */
function svgOf(copy: HTMLElement, width: number, height: number): string {
  const { theme } = document.documentElement.dataset
  const isDark = theme === 'dark' || (theme !== 'light' && matchMedia('(prefers-color-scheme: dark)').matches)
  const styles = h('style', {}, document.querySelector('style')?.textContent)
  const body = h('body', { style: { background: 'none' } }, styles, copy)

  const content = new XMLSerializer().serializeToString(body).replace(NOT_IN_XML, '\ufffd')
  const attributes = `width="${Math.max(innerWidth, width)}" height="${height}" data-theme="${isDark ? 'dark' : 'light'}"`
  return `<svg xmlns="http://www.w3.org/2000/svg" ${attributes}><foreignObject width="100%" height="100%">${content}</foreignObject></svg>`
}
