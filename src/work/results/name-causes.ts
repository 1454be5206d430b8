/** What the cleanup of one agent has found under the name that the user has typed. Only all agents together can show that the name is wrong. Pure. */

const ofName = { severity: 'note', checks: ['cleaned_up'], result: 'held' } as const

export const NAME_CAUSES = {
  RUN_FOUND: { ...ofName, text: 'The cleanup found data of the run' },
  DATA_SET_FOUND: { ...ofName, text: 'The cleanup found the data set in {folder}' },
  DATA_SET_MISSING: {
    ...ofName,
    text: 'This agent had nothing to delete in {folder} (data sets beside it: [{others}])',
  },
} as const
