/**
 * Builds one self-contained HTML document. Its content security policy allows only the scripts of `page/`, so text from
 * plans and peers can't run.
 */

import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { gzipSync } from 'node:zlib'
import { bundle, pageFile } from './bundle.ts'

/** In this order: later ones override earlier ones. */
const STYLES = [
  'base',
  'figures',
  'results',
  'diagnosis',
  'timeline',
  'chart',
  'course',
  'machines',
  'narrow',
  'print',
] as const

export interface PageOptions {
  /** Shown until the page has its data. */
  readonly title: string
  /** The file of `page/` that starts the page. */
  readonly main: string
  /** For the page's scripts, as <script type="application/json" id="data">; null for none. */
  readonly data: unknown
  /** Shown if scripts are disabled. */
  readonly text: string
  /** Additional style sheets of `page/`, without their extension. */
  readonly styles?: readonly string[]
  /** Addresses that scripts may connect to, as in a Content-Security-Policy. */
  readonly connect?: string
}

/** Returns one self-contained HTML document with its scripts, styles, data and content security policy. */
export function renderPage({ title, main, data, text, styles: more = [], connect = "'none'" }: PageOptions): string {
  const styles = [library('uPlot.min.css'), ...[...STYLES, ...more].map((name) => pageFile(`styles/${name}.css`))].join(
    '\n',
  )
  const scripts = [chartLibrary(), bundle(main)]
  const policy = [
    "default-src 'none'",
    `script-src ${scripts.map(hashOf).join(' ')}`,
    // Scripts set the positions of bars, which this policy allows.
    `style-src ${hashOf(styles)}`,
    // A chart becomes a picture through an image that the page makes itself.
    'img-src data:',
    `connect-src ${connect}`,
    "base-uri 'none'",
    "form-action 'none'",
  ].join('; ')
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="${policy}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${escapeHtml(title)}</title>
<style>${styles}</style>
</head>
<body>
<noscript><h1>${escapeHtml(title)}</h1><pre>${escapeHtml(text)}</pre></noscript>
${data === null ? '' : dataElement(data)}<script>${scripts[0]}</script>
<script type="module">${scripts[1]}</script>
</body>
</html>
`
}

/** Larger data is packed: a page of 10 MB can have the results of 1,000 stages on 64 agents. */
const PLAIN_CHARS_MAX = 1024 * 1024

function dataElement(data: unknown): string {
  const json = escapeJson(data)
  if (json.length <= PLAIN_CHARS_MAX) return `<script type="application/json" id="data">${json}</script>\n`
  const packed = gzipSync(json).toString('base64')
  return `<script type="application/octet-stream" id="data" data-encoding="gzip">${packed}</script>\n`
}

/** JSON that can't close its script element. */
function escapeJson(document: unknown): string {
  return JSON.stringify(document)
    .replaceAll('<', '\\u003c')
    .replaceAll('\u2028', '\\u2028')
    .replaceAll('\u2029', '\\u2029')
}

function escapeHtml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;').replaceAll('"', '&quot;')
}

function chartLibrary(): string {
  return `/*! uPlot\n${library('../LICENSE')}*/\n${library('uPlot.iife.min.js').replace(/^\/\*![\s\S]*?\*\/\s*/, '')}`
}

function library(name: string): string {
  const dist = new URL('.', `file://${createRequire(import.meta.url).resolve('uplot/dist/uPlot.min.css')}`)
  return readFileSync(new URL(name, dist), 'utf8')
}

function hashOf(text: string): string {
  return `'sha256-${createHash('sha256').update(text).digest('base64')}'`
}
