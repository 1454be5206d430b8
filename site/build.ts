/**
 * npm run docs:site [-- --base /paceline/]: builds the manual as a site with search, in artifacts/site. It installs the generator,
 * VitePress, at its first use. The site has the README and all that its links lead to, so it needs no repository online.
 */

import { execFileSync } from 'node:child_process'
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { CONTENTS, guidePages, type ListedPage, referencePages } from '../docs/sections/contents.ts'
import { anchorOf, type Link, withTargets } from '../docs/sections/markdown.ts'

const root = path.resolve(import.meta.dirname ?? 'site', '..')
/** They mark the parts of a page that are generated or recorded. */
const COMMENT = /^<!--.*-->$/gm
const PICTURE = /\.(png|svg|jpe?g)$/
const LANGUAGES: Readonly<Record<string, string>> = {
  '.ts': 'ts',
  '.js': 'js',
  '.yaml': 'yaml',
  '.json': 'json',
  '.c': 'c',
}

const { values: flags } = parseArgs({
  options: { base: { type: 'string', default: '/' }, out: { type: 'string', default: path.join(root, 'artifacts') } },
})
const workshop = path.resolve(flags.out, 'site-generator')
const pagesFolder = path.join(workshop, 'pages')
const site = path.resolve(flags.out, 'site')

/** Installs the pinned versions, unless they are there. None of them needs a script of its own. */
function installGenerator(): void {
  const lock = readFileSync(path.join(root, 'site/package-lock.json'), 'utf8')
  const installed = path.join(workshop, 'node_modules', 'installed-lock.json')
  if (existsSync(installed) && readFileSync(installed, 'utf8') === lock) return

  mkdirSync(workshop, { recursive: true })
  for (const name of ['package.json', 'package-lock.json']) {
    copyFileSync(path.join(root, 'site', name), path.join(workshop, name))
  }
  // The npm on the PATH may be one for an older Node.
  const env = { ...process.env, PATH: [path.dirname(process.execPath), process.env.PATH].join(path.delimiter) }
  const words = ['ci', '--prefix', workshop, '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error']
  execFileSync('npm', words, { cwd: workshop, env, stdio: 'inherit' })
  writeFileSync(installed, lock)
}

/** Returns the file's path among the site's pages, without an ending. VitePress takes a dot for the start of one. */
function routeOf(file: string): string {
  const name = file
    .replace(/(^|\/)README\.md$/, '$1index')
    .replace(/\.md$/, '')
    .replace(/\/$/, '')
  return name.replace(/^\./, '').replaceAll('.', '-')
}

/** Returns a page for what isn't Markdown: the list of a folder's files, or a file as a block of code. */
function pageOfSource(file: string): string {
  const full = path.join(root, file)
  const fence = '`'.repeat(5)
  const body = statSync(full).isDirectory()
    ? readdirSync(full).map((name) => `- \`${name}\``)
    : [fence + (LANGUAGES[path.extname(file)] ?? 'text'), readFileSync(full, 'utf8').trimEnd(), fence]
  return [`# \`${file}\``, '', ...body, ''].join('\n')
}

/** Copies the README, and each file that a copied page links to. The search only covers the manual. */
function writePages(): void {
  rmSync(pagesFolder, { recursive: true, force: true })
  const files = new Set(['README.md'])

  for (const file of files) {
    const copy = path.join(pagesFolder, PICTURE.test(file) ? file : `${routeOf(file)}.md`)
    mkdirSync(path.dirname(copy), { recursive: true })
    if (PICTURE.test(file)) {
      copyFileSync(path.join(root, file), copy)
      continue
    }

    const targetOf = ({ file: linked, anchor }: Link): string => {
      const readme = path.join(linked, 'README.md')
      const other = existsSync(path.join(root, readme)) ? readme : linked
      files.add(other)
      if (PICTURE.test(other)) return `./${path.relative(path.dirname(file), other)}`
      return `/${routeOf(other)}.html${anchor === undefined || !other.endsWith('.md') ? '' : `#${anchor}`}`
    }
    // The site shows the contents beside each page.
    const text = file.endsWith('.md')
      ? withTargets(
          file,
          readFileSync(path.join(root, file), 'utf8').replace(CONTENTS, '').replace(COMMENT, ''),
          targetOf,
        )
      : pageOfSource(file)
    const isManual = file.endsWith('.md') && (file === 'README.md' || file.startsWith('docs/'))
    writeFileSync(copy, (isManual ? '' : '---\nsearch: false\n---\n\n') + text)
  }
}

function writeConfig(): void {
  const itemOf = ({ title, file }: ListedPage) => ({ text: title, link: `/${routeOf(`docs/${file}`)}` })
  const sidebar = [
    { text: 'Start', link: '/' },
    { text: 'Index', link: '/docs/' },
    { text: 'Guide', items: guidePages().map(itemOf) },
    { text: 'Reference', items: referencePages().map(itemOf) },
  ]
  const config = {
    srcDir: pagesFolder,
    outDir: site,
    base: `/${flags.base}/`.replace(/\/+/g, '/'),
    title: 'Paceline',
    description: 'A distributed storage benchmark without a controller',
    head: [
      // A narrow column would break a flag after its dashes.
      ['style', {}, 'td code { display: inline-block; width: max-content; max-width: 14em }'],
      // Otherwise browsers ask for an icon outside the site.
      ['link', { rel: 'icon', href: 'data:,' }],
    ],
    // A plain web server only finds a page by its whole name.
    cleanUrls: false,
    // The search's index is one large file, in kB.
    vite: { build: { chunkSizeWarningLimit: 2000 } },
    themeConfig: {
      sidebar,
      outline: 'deep',
      nav: [{ text: 'Changelog', link: '/CHANGELOG' }],
      // A section must have all words, in any order. A word of five letters or more may differ in one, as a plural does.
      search: { provider: 'local', options: { miniSearch: { searchOptions: { combineWith: 'AND', fuzzy: 0.1 } } } },
    },
  }
  // The pages are written for GitHub. So they need its anchors, and their braces and angle brackets are plain text.
  const markdown = `{ anchor: { slugify: ${anchorOf} }, attrs: { disable: true }, html: false, linkify: false }`
  const source = `export default { ...${JSON.stringify(config, null, 2)}, markdown: ${markdown} }\n`
  mkdirSync(path.join(workshop, '.vitepress'), { recursive: true })
  writeFileSync(path.join(workshop, '.vitepress/config.js'), source)
}

installGenerator()
writePages()
writeConfig()
execFileSync(process.execPath, ['node_modules/vitepress/bin/vitepress.js', 'build'], {
  cwd: workshop,
  stdio: 'inherit',
})
console.log(`The site is in ${site}. Any web server for static files can show it, under the path ${flags.base}.`)
