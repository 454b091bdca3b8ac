/** An input, or an entry of an input directory. `ref` is opaque to the worker, and a program never sees it. */
export interface InputEntry {
  name: string
  type: 'file' | 'directory' | 'symlink'
  size: number
  ref: string
  target?: string
}

/** Everything that determines a result, besides the bytes of the program and its inputs. */
export interface Task {
  /** Equal keys mean equal programs, so a worker can keep what it has compiled. */
  programKey: string
  args: string[]
  env: Record<string, string>
  stdin?: InputEntry | undefined
  inputs: InputEntry[]
  memoryBytes: number
  outputBytes: number
  fuel?: number | undefined
  /** The 16 bytes from which a module's random numbers follow. Without them, the program gets real randomness. */
  seed?: Uint8Array | undefined
}

/** Serves the reads of one task. */
export interface Source {
  program(): Promise<Uint8Array>
  list(ref: string): Promise<InputEntry[]>
  read(ref: string, offset: number, length: number): Promise<Uint8Array>
}

export type Question =
  | { type: 'program' }
  | { type: 'list'; ref: string }
  | { type: 'read'; ref: string; offset: number; length: number }

/** An entry of `/out`. A directory has neither `bytes` nor `link`. */
export interface OutputEntry {
  path: string
  bytes?: Uint8Array
  link?: string
}

/** `input` and `runner` are accidents, which another attempt may not have. The others are the program's own. */
export type Cause =
  | 'invalid'
  | 'exception'
  | 'trap'
  | 'time'
  | 'fuel'
  | 'memory'
  | 'stack'
  | 'output'
  | 'input'
  | 'runner'

/** `runtime` names what has run the program. */
export type Outcome =
  | { exitCode: number; stdout: Uint8Array; out: OutputEntry[]; runtime: string }
  | { cause: Cause; message: string }

export type Report =
  | { type: 'started' }
  | { type: 'log'; bytes: Uint8Array }
  | { type: 'ended'; outcome: Outcome; isLarge: boolean }

/** Ends a program from within the host. */
export class Stop extends Error {
  readonly reason: Cause

  constructor(reason: Cause, message: string) {
    super(message)
    this.reason = reason
  }
}

/** The time at which every program starts: 2000-01-01T00:00:00Z. */
export const START_MS = 946_684_800_000

export const mebibytes = (bytes: number): string => `${Number((bytes / 2 ** 20).toPrecision(4))} MiB`

export const outOfMemory = ({ memoryBytes }: Pick<Task, 'memoryBytes'>): Stop =>
  new Stop('memory', `the program needs more than its ${mebibytes(memoryBytes)} of memory`)
export const outOfFuel = ({ fuel }: Task): Stop => new Stop('fuel', `the program used up its ${fuel} units of fuel`)
export const outOfStack = (): Stop => new Stop('stack', 'the program overflowed its stack; its recursion is too deep')
