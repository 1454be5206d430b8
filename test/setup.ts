/** Runs before each suite, also if several suites share a process. */

import { afterEach } from 'vitest'
import { cleanUp } from './cleanups.ts'

afterEach(cleanUp)
