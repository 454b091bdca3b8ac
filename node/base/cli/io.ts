import type { Readable, Writable } from 'node:stream'
import { once } from 'node:events'
import { styleText } from 'node:util'
import { formatCommand, toAdvice, type Advice } from '../../../protocols/shared/advice.ts'
import { printable, shellWord } from './text.ts'
import { Waits } from './waits.ts'

/** Flags that every verb takes; each also has a `KAIROS_` variable. */
export interface GlobalFlags {
  json?: true
  api?: string
  token?: string
  path?: string
  timeout?: number
  quiet?: true
  progress: boolean
  debug?: true
}

/** The outside of the process, so that a test can be one. */
export interface Streams {
  stdin: Readable & { isTTY?: boolean }
  stdout: Writable & { isTTY?: boolean; columns?: number }
  stderr: Writable & { isTTY?: boolean; columns?: number }
  env: NodeJS.ProcessEnv
}

/** What a verb sees of the terminal. stdout carries data only; everything else goes to stderr. */
export interface Io extends Streams {
  readonly flags: GlobalFlags
  /** Aborts at Ctrl-C and when `--timeout` is over; its reason is the error to end with. */
  readonly signal: AbortSignal
  /** Exit code of a verb that did its work but has bad news (`status`, `doctor`). */
  exitCode: number
  /** Set by `-l`: nothing is cut to the width of the terminal. */
  isLong: boolean
  /** Set by `--stale`: agreed state is read without a quorum, and JSON output is marked with `stale`. */
  isStale: boolean
  /** Set by `--peer`: that node answers, and `topic` is the query that stands in if it refuses. */
  peer?: { name: string; topic: string | undefined; command: { args: string[] } }
  /** Prints one document: JSON under `--json`, else the text. */
  document(value: unknown, text: Text): Promise<void>
  /** Prints one item of a stream: an NDJSON line under `--json`, else the text. */
  row(value: unknown, text: Text): Promise<void>
  /** Writes data as it is, waiting while the reader is slow. */
  write(data: string | Uint8Array): Promise<void>
  /** Tells a person something on stderr, unless `-q`. */
  note(text: string): void
  /**
   * Returns the result of `work`. If that keeps a terminal silent for two seconds, it says "Waiting for WHAT…" there.
   * The client does this for every request, so a verb needs it only to say more.
   */
  waitFor<T>(what: string, work: Promise<T>): Promise<T>
  /** Tells `waitFor` of output that has passed by `write` and `note`. */
  noteOutput(): void
}

/** @param width - columns of the terminal; undefined where nothing is to be cut, as in a pipe */
type Text = (width: number | undefined) => string

export function createIo(streams: Streams, flags: () => GlobalFlags, signal: AbortSignal): Io {
  // A progress line may stand where the notice begins.
  const waits = new Waits((text) => streams.stderr.write(`\r\u001b[K${printable(text)}\n`))
  async function write(data: string | Uint8Array): Promise<void> {
    waits.noteOutput()
    if (!streams.stdout.write(data)) await once(streams.stdout, 'drain', { signal })
  }
  const line = (text: string) => write(text.endsWith('\n') || text === '' ? text : `${text}\n`)
  const marked = (value: unknown): unknown => (io.isStale ? { ...(value as object), stale: true } : value)
  const io: Io = {
    // Node makes it when it is first asked for, which few verbs do.
    get stdin() {
      return streams.stdin
    },
    stdout: streams.stdout,
    stderr: streams.stderr,
    env: streams.env,
    get flags() {
      return flags()
    },
    signal,
    exitCode: 0,
    isLong: false,
    isStale: false,
    write,
    document: (value, text) => line(flags().json ? JSON.stringify(marked(value), null, 2) : text(widthOf(io))),
    row: (value, text) => line(flags().json ? JSON.stringify(marked(value)) : text(widthOf(io))),
    note(text) {
      waits.noteOutput()
      if (!flags().quiet) streams.stderr.write(`${text}\n`)
    },
    waitFor: (what, work) => (showsProgress(io) ? waits.during(what, work) : work),
    noteOutput: () => waits.noteOutput(),
  }
  return io
}

/** Whether a person watches stderr, and has not asked for silence. */
export function showsProgress({ stderr, flags }: Pick<Io, 'stderr' | 'flags'>): boolean {
  return stderr.isTTY === true && flags.progress && flags.quiet === undefined && flags.json === undefined
}

/** @returns the columns of a terminal; undefined where nothing is to be cut: in a file, in a pipe, with `-l` */
export function widthOf({ stdout, isLong }: Pick<Io, 'stdout' | 'isLong'>): number | undefined {
  return stdout.isTTY === true && !isLong ? stdout.columns || 80 : undefined
}

/** Colours only where a person looks and has not said no (https://no-color.org). */
export function colours(io: Pick<Io, 'env'>, stream: { isTTY?: boolean }): boolean {
  const { NO_COLOR, TERM } = io.env
  return stream.isTTY === true && (NO_COLOR === undefined || NO_COLOR === '') && TERM !== 'dumb'
}

export function styled(isColoured: boolean, style: 'red' | 'green' | 'bold' | 'dim', text: string): string {
  return isColoured ? styleText(style, text, { validateStream: false }) : text
}

/** The program's name where a verb follows. `help` asks no node. */
const PROGRAM = /(?<=^|[ `"(])kairos(?= [a-z])(?! help\b)/g

/** Puts `--path` into the commands for this node: without it they would ask, or make, another node. */
export function forThisNode(io: Pick<Io, 'flags' | 'env'>, advice: string | Advice): string {
  const { text, actions } = toAdvice(advice)
  const unseen = actions.flatMap((one) => (one.from ? [one.from, one] : one))
  return text.replace(PROGRAM, (name, at: number) => {
    const quote = (['`', '"'] as const).find((mark) => mark === text[at - 1]) ?? ''
    // One command can be meant for several places, and its actions are in the order of the text.
    const [first, second] = unseen.filter((one) => text.startsWith(formatCommand(one, quote), at - quote.length))
    if (second !== undefined) unseen.splice(unseen.indexOf(first!), 1)
    return first === undefined || first.on === 'here' ? programOfThisNode(io) : name
  })
}

export function programOfThisNode({ flags: { path }, env, peer }: Pick<Io, 'flags' | 'env' | 'peer'>): string {
  return peer !== undefined || path === undefined || path === env['KAIROS_PATH']
    ? 'kairos'
    : `kairos --path ${shellWord(path)}`
}

/** Says that a list is not whole, and how to get the rest. `-q` does not silence this, because a script must learn it too. */
export function noteCut({ stderr }: Pick<Io, 'stderr'>, text: string | undefined): void {
  if (text !== undefined) stderr.write(`${printable(text)}\n`)
}

/** A note that names a command. */
export function advise(io: Io, advice: string | Advice): void {
  io.note(forThisNode(io, advice))
}
