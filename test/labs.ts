/** `npm run lab` lists the simulators and labs, and `npm run lab -- NAME [FLAG...]` runs one. The top of each file has its flags. */

import process from 'node:process'
import { type NamedProgram, runByName } from '../bench/by-name.ts'

export const LABS: readonly NamedProgram[] = [
  { name: 'sim', file: 'sim/main.ts', what: 'the barrier core under random faults; `--set night` plays every kind' },
  { name: 'sim-scale', file: 'sim/scale.ts', what: 'messages, bytes and time of a barrier with up to 1,000 members' },
  { name: 'sim-bugs', file: 'sim/mutate.ts', what: 'plants bugs in the barrier core; the tests must find each' },
  { name: 'model', file: 'promela/main.ts', what: 'all orders of events in a model of the agreement; needs spin' },
  { name: 'plans', file: 'generated-plans/main.ts', what: 'generated plans, on healthy, odd or faulty storage' },
  { name: 'verdicts', file: 'verdicts/main.ts', what: 'generated faults of a storage must get their true verdict' },
  { name: 'verdict-bugs', file: 'verdicts/mutate.ts', what: 'plants bugs in the verdicts; a history must find each' },
  { name: 'records', file: 'verdicts/records/main.ts', what: 'generated contracts must get their true record' },
  { name: 'fuzz', file: 'fuzz/main.ts', what: 'damaged input for every decoder' },
  { name: 'fio', file: 'fio-judge/main.ts', what: "lines of fio beside ours, by the storage's log; needs root" },
  { name: 'chaos', file: 'chaos/main.ts', what: 'real peers that are killed, paused and cut off' },
  { name: 'takeover', file: 'chaos/leader.ts', what: 'how fast a killed leader is replaced' },
  { name: 'hosts', file: 'hosts/main.ts', what: 'a plan on hosts with good and bad networks; needs root' },
  { name: 'networks', file: 'hosts/bad-networks/main.ts', what: 'healthy plans on generated networks; needs root' },
  { name: 'diagnose', file: 'hosts/diagnose-main.ts', what: 'planted faults among hosts and gateways; needs root' },
  { name: 'outputs', file: 'docs/recording/main.ts', what: "records the manual's outputs and pictures; needs root" },
]

if (process.argv[1] === import.meta.filename) {
  await runByName({ script: 'lab', noun: 'lab', base: import.meta.url, programs: LABS })
}
