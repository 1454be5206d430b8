/** Turns the output of strace into whole system calls. It needs the options in `OUTPUT_OPTIONS`. Pure. */

/**
 * Follow children, say nothing of attaching, give the path of each descriptor, and the start and length of each call. No contents, and each
 * byte of a path in hexadecimal, so that no name can look like the end of an argument.
 */
export const OUTPUT_OPTIONS = ['-f', '-q', '-y', '-ttt', '-T', '-s', '0', '-xx', '-e', 'signal=none']

/** Times are in µs. */
export interface TracedCall {
  readonly pid: number
  /** `exit` stands for the end of a thread. */
  readonly name: string
  readonly args: readonly string[]
  /** Negative for a failure. */
  readonly result: number
  /** The path of a descriptor that it has returned, or the name of its error. */
  readonly detail: string
  readonly startUs: number
  readonly tookUs: number
  /** How long its thread has stood still at this call and the next few. See stalls.ts. */
  readonly stalledUs?: number | undefined
}

const LINE = /^(\d+) +(\d+)\.(\d{6}) (.*)$/
const CALL = /^(\w+)\((.*)\) += (-?\w+)(?: (E\w+) .*|(<.*>\S*)|.*) <(\d+\.\d+)>$/
const RESUMED = /^<\.\.\. \w+ resumed> ?/
const UNFINISHED = ' <unfinished ...>'

/** strace prints a call in two lines if another thread makes one meanwhile. */
export class TraceLines {
  readonly #begun = new Map<number, { readonly text: string; readonly startUs: number }>()

  /** Returns the call that this line ends. Null if it ends none, or one that never returned. */
  read(line: string): TracedCall | null {
    const [, id, seconds, micros, rest = ''] = LINE.exec(line) ?? []
    if (id === undefined) return null
    const pid = Number(id)
    const atUs = Number(seconds) * 1e6 + Number(micros)
    const instant = { pid, args: [], result: 0, detail: '', startUs: atUs, tookUs: 0 }

    if (/^\+\+\+ (exited|killed)/.test(rest)) return { ...instant, name: 'exit' }
    if (rest.endsWith(UNFINISHED)) {
      const text = rest.slice(0, -UNFINISHED.length)
      // The descriptor is free from now on, and another thread may get its number before this call ends.
      if (text.startsWith('close(')) return { ...instant, name: 'close', args: [text.slice('close('.length)] }
      this.#begun.set(pid, { text, startUs: atUs })
      return null
    }
    if (!rest.startsWith('<')) return callOf(pid, rest, atUs)

    const begun = this.#begun.get(pid)
    this.#begun.delete(pid)
    return begun === undefined ? null : callOf(pid, begun.text + rest.replace(RESUMED, ''), begun.startUs)
  }
}

function callOf(pid: number, text: string, startUs: number): TracedCall | null {
  const [, name, args = '', result, error, path, seconds] = CALL.exec(text) ?? []
  if (name === undefined) return null
  const tookUs = Math.round(1e6 * Number(seconds))
  return { pid, name, args: args.split(/, ?/), result: Number(result), detail: error ?? path ?? '', startUs, tookUs }
}
