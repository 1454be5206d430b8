/** report.html of a result folder. */

import { readdir, stat } from 'node:fs/promises'
import path from 'node:path'
import { readResults } from '../results/folder/reader.ts'
import { type RunSummary, writeWhole } from '../results/mod.ts'
import type { Progress } from '../shared/progress.ts'
import { ownVersion } from '../shared/system/version.ts'
import type { ComparedRun, Comparison } from './compare/types.ts'
import { comparisonInTerminal } from './compare/views/comparison-text.ts'
import { shownComparison } from './compare/views/shown-comparison.ts'
import { reportOf } from './data.ts'
import { renderPage } from './document.ts'
import { type PageFolder, withMachines } from './machines/read.ts'
import { overviewOf } from './overview.ts'
import { renderOverview } from './terminal-text.ts'

/** Writes `report.html` from the other files of the folder. `rebuilt`: what `rebuildResults` returned. Throws ResultsError. */
export async function writeReport(dir: string, rebuilt?: RunSummary, progress?: Progress): Promise<void> {
  const files = (await readdir(dir)).filter((name) => name !== 'report.html' && !name.endsWith('.tmp')).sort()
  const shown = await withMachines(dir, await readResults(dir, { inspected: rebuilt, progress }))
  await writeWhole(path.join(dir, 'report.html'), reportPage(shown, files))
}

/** Returns the report of a run as one self-contained HTML page. `files`: the names of the files beside the page, which it links to. */
export function reportPage(folder: PageFolder, files: readonly string[] = []): string {
  const data = reportOf(folder, { madeBy: ownVersion(), files })
  const { title, verdict } = data.overview
  return renderPage({
    title: `${title}: ${verdict.word}`,
    main: 'main',
    data,
    text: renderOverview(overviewOf(folder.summary, false, folder.shownMachines), {}),
  })
}

/** Writes a comparison to `file` as one self-contained HTML page. `dirs`: the result folders of its runs, whose reports it links to. */
export async function writeComparison(
  file: string,
  comparison: Comparison,
  dirs: ReadonlyMap<ComparedRun, string> = new Map(),
): Promise<void> {
  const data = shownComparison(comparison, 'page', await linksToReports(file, dirs))
  const title = data.verdict === null ? data.title : `${data.title}: ${data.verdict.text}`
  const text = comparisonInTerminal(comparison)
  await writeWhole(file, renderPage({ title, main: 'compare', styles: ['compare'], data, text }))
}

/** Returns the URL of each report that exists. It is relative to the page `file`, so it still works if both are moved together. */
async function linksToReports(file: string, dirs: ReadonlyMap<ComparedRun, string>): Promise<Map<ComparedRun, string>> {
  const links = new Map<ComparedRun, string>()
  for (const [run, dir] of dirs) {
    const report = path.join(dir, 'report.html')
    if (!(await stat(report).catch(() => null))?.isFile()) continue

    links.set(run, path.relative(path.dirname(file), report).split(path.sep).map(encodeURIComponent).join('/'))
  }
  return links
}
