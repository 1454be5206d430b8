// The first code of every start. It keeps a signal until the program has loaded, so that the program can say why it stops.
// src/cli/catch-signals.ts takes over, and knows this listener by its name. Node 12.0 runs this file.
const AGAIN_MS = 10

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, function holdSignal() {
    const isTaken = process.listenerCount(signal) > 1
    if (!isTaken) setTimeout(() => process.kill(process.pid, signal), AGAIN_MS)
  })
}
