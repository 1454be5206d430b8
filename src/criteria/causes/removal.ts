/** Causes of a run that only deletes, as with `--cleanup-run` and `--delete-data`. Pure. */

import type { CauseRows } from '../../work/results/cause-row.ts'
import { rowsAbout } from './cause.ts'

const { unchecked } = rowsAbout('cleaned_up')
const mayBeLeft = { ...unchecked, severity: 'error', verdict: 'failed', shown: 'for_run' } as const
const wrongName = { ...unchecked, severity: 'warning', verdict: 'doubtful', shown: 'for_run' } as const

export const REMOVAL_CAUSES = {
  REMOVAL_INCOMPLETE: {
    ...mayBeLeft,
    text: 'Data may be left, because the cleanup had problems',
    advice: 'Run the command again when they are solved',
  },
  REMOVAL_LACKS_AGENTS: {
    ...mayBeLeft,
    text: 'Data may be left, because {names} took no part in the cleanup',
  },
  REMOVAL_ON_OTHER_HOSTS: {
    ...mayBeLeft,
    text: 'Data may be left, because the run wrote to the local disks of {hosts}, and this cleanup had other agents or hosts',
    advice: "Run the command again with the run's hosts, under the same names and in the same order",
  },
  REMOVAL_LACKS_HOSTS: {
    ...mayBeLeft,
    text: 'Data may be left, because earlier runs had this data set on the local disks of {hosts} too',
    advice: 'Run the command on these hosts',
  },
  REMOVAL_LACKS_NAMES: {
    ...mayBeLeft,
    text: "The data of {types} stages may be left, because only the run's result folder knows its names",
    advice: 'Run the command again with the plan.yaml in that folder',
  },
  REMOVAL_OF_OTHER_PLAN: {
    ...mayBeLeft,
    text: "Data may be left, because the run had other objects than this plan has, as after --set. The run's own plan is {file}",
    advice: 'Run the command again with that file',
  },
  REMOVAL_WITHOUT_RESULTS: {
    ...wrongName,
    text: "Data may be left, because the run kept it on each host's own disk or in each agent's own folder, and only its result folder knows its hosts and agents",
    advice:
      'Run the command again with the plan.yaml in that folder. If the folder is lost, check that these were all hosts and agents of the run',
  },
  REMOVAL_WITHOUT_RECORD: {
    ...wrongName,
    text: "The run's agents died before they could record which files fio creates, so these may be left: {places}",
    advice: 'Look there, and delete such files yourself',
  },
  NO_SUCH_DATA_SET: {
    ...wrongName,
    when: 'No agent found the data set in {folders}',
    text: ({ folders, others }: { folders: string; others: string }) =>
      `There is no data set in ${folders}. ${others === '' ? 'No other data set was found' : `These data sets exist: ${others}`}`,
    advice: 'Check the name, the target and the hosts',
  },
  NO_SUCH_RUN: {
    ...wrongName,
    when: 'No agent found an object that the run {run} has put, or any other data of that run',
    text: ({ run, others }: { run: string; others: string }) =>
      `The cleanup found no data with the run ID ${run}${others && `. These runs have result folders: ${others}`}`,
    advice: 'If you expected some, check the ID, the plan and the hosts',
  },
} as const satisfies CauseRows
