// The first JavaScript of the executable. scripts/executable.js puts it into the root of the unpacked files.
require('./scripts/hold-signals.cjs')
const { accessSync, constants } = require('node:fs')
const path = require('node:path')
const { runCommand } = require('./scripts/compiled.js')

// Other programs that Paceline starts must not get the libraries of this one.
const { LD_LIBRARY_PATH, PACELINE_LIBRARY_PATH } = process.env
if (PACELINE_LIBRARY_PATH !== undefined) process.env.LD_LIBRARY_PATH = PACELINE_LIBRARY_PATH
else if (LD_LIBRARY_PATH?.startsWith(__dirname)) delete process.env.LD_LIBRARY_PATH
delete process.env.PACELINE_LIBRARY_PATH

globalThis.pacelineHome = __dirname
// Node would otherwise make a folder in TMPDIR when a thread starts.
process.env.NODE_COMPILE_CACHE ??= path.join(__dirname, 'compiled')
runCommand(path.join(__dirname, 'dist/bundle/main.js'), otherCache())

/** Returns a folder for compiled code if the unpacked files are read-only. Null: it lies beside them. */
function otherCache() {
  try {
    accessSync(__dirname, constants.W_OK)
    return null
  } catch {
    return cacheOfUserIfAny()
  }
}

function cacheOfUserIfAny() {
  try {
    return require('./scripts/runtime.cjs').cacheOfUser()
  } catch {
    return null
  }
}
