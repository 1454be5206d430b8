/** Notes below a row whose storage didn't get the depth that the plan names. Pure. */

const ofDepth = { severity: 'note', shown: 'as_answer' } as const

export const DEPTH_CAUSES = {
  DEPTH_NOT_REACHED: {
    ...ofDepth,
    when: 'On average, only {reached} of {lanes} operations were in flight',
    text: 'the depth was not reached: only {reached} of {lanes} operations were in flight on average; more jobs may help',
  },
  LANES_ENDED_EARLY: {
    ...ofDepth,
    when: 'Some lanes ran out of work early, so only {reached} of {lanes} operations were in flight on average',
    text: 'some lanes ran out of work early: only {reached} of {lanes} operations were in flight on average; a longer stage may be faster',
  },
  DEPTH_BY_THREADS: {
    ...ofDepth,
    when: 'The storage may have seen a lower queue depth, because neither Linux AIO nor io_uring was available',
    text: 'the depth may not have reached the storage: this agent could use neither Linux AIO nor io_uring',
  },
  DEPTH_INTO_CACHE: {
    ...ofDepth,
    when: 'Operations went through the page cache, so the storage may have seen a different queue depth',
    text: 'the depth only reached the page cache; the storage gets it with direct I/O',
  },
} as const
