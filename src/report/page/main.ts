/** Starts report.html, which contains its own data. */

import type { ReportData } from '../types.ts'
import { withData } from './embedded-data.ts'
import { reportPage } from './page.ts'
import { show } from './view.ts'

withData<ReportData>((data) => show(() => reportPage(data)))
