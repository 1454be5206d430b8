/** The first import of the program: it decides what signals do, before the other modules load. */

import { catchSignals, STOP_SIGNALS } from './session/stop.ts'

/** These have something to say or to undo after a signal, or their own exit code. It ends any other command, as it ends any program. */
const STOPPABLE = [
  'run',
  'submit',
  'load',
  'profile',
  'check',
  'diagnose',
  'replay',
  'accept',
  'validate',
  'node',
  'meet',
]

const words = process.argv.slice(2)
if (STOPPABLE.includes(words[0] ?? '')) {
  // Ctrl-C reaches every process of a terminal, but a parent that holds our standard input decides when to stop.
  catchSignals(words.includes('--stop-on-eof') ? ['SIGINT'] : [])
} else {
  // A signal that has arrived is lost with its listener, unless the event loop has polled in between.
  setImmediate(() => setImmediate(endHold))
}

/** Removes the listeners of scripts/hold-signals.cjs. */
function endHold(): void {
  for (const signal of STOP_SIGNALS) {
    for (const listener of process.listeners(signal)) if (listener.name === 'holdSignal') process.off(signal, listener)
  }
}
