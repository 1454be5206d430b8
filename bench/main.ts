/** `npm run bench` lists the benchmarks, and `npm run bench -- NAME [FLAG...]` runs one. */

import { runByName } from './by-name.ts'
import { BENCHMARKS } from './table.ts'

await runByName({ script: 'bench', noun: 'benchmark', base: import.meta.url, programs: BENCHMARKS })
