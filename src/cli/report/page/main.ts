/** Starts report.html, which contains its own data. */

import type { ReportData } from '../types.ts'
import { withData } from './data.ts'
import { createPage } from './page.ts'

withData<ReportData>((data) => createPage(document.body).render(data))
