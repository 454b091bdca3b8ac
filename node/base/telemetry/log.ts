import type { ComponentLogger, Logger } from '@libp2p/interface'
import { pino } from 'pino'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { LOG_LEVELS, type LogLevel } from '../config/sections-source.ts'
import { loggable } from './log-fields.ts'
import { formatLibraryLine } from './log-format.ts'
import { LogRing, type LogLine } from './log-ring.ts'
import { formatForTerminal, formatText } from './log-text.ts'

/** The logger for libp2p, Helia and our own code. Our code logs constant texts with fields. */
export interface Log extends Logger {
  debug(text: string, fields?: Fields): void
  /** Lifecycle, leader changes, decided heights. */
  info(text: string, fields?: Fields): void
  warn(text: string, fields?: Fields): void
  newScope(name: string): Log
}

export type Fields = Readonly<Record<string, unknown>>

/** The log of a node. */
export interface NodeLog extends ComponentLogger {
  /** Our component names begin with `kairos`, and `:` separates their parts. */
  forComponent(name: string): Log
  /**
   * Sets the level of a component and its children, or the default level.
   *
   * @returns all levels, with the default under `*`
   * @throws {CodedError} E_LOG_LEVEL
   */
  setLevel(level: string, component?: string): Record<string, LogLevel>
  /** The default level. */
  level(): LogLevel
  recent(): LogLine[]
  subscribe(listener: (line: LogLine) => void): () => void
  tail(signal: AbortSignal): AsyncIterable<LogLine>
}

export interface LogOptions {
  level: LogLevel
  format: 'structured' | 'text' | 'terminal'
  /** Receives whole lines. The default writes to stderr. */
  write?: (line: string) => void
}

const REST = '*'
/**
 * Libraries report every refused dial as an error, and the failures that matter also reach us as exceptions or events.
 * Our own code logs an error only when someone must act.
 */
const LIBRARY_ERROR: LogLevel = 'debug'
const SEVERITY: Readonly<Record<LogLevel, number>> = Object.fromEntries(
  LOG_LEVELS.map((level, index) => [level, index]),
) as Record<LogLevel, number>

/** Levels by component; `generation` tells the loggers that what they know is out of date. */
class Levels {
  generation = 0
  readonly #levels: Map<string, LogLevel>

  constructor(level: LogLevel) {
    this.#levels = new Map([[REST, level]])
  }

  set(level: string, component: string): Record<string, LogLevel> {
    const wanted = level.toLowerCase() as LogLevel
    if (!LOG_LEVELS.includes(wanted)) {
      throw new CodedError('E_LOG_LEVEL', `there is no log level ${level}`, { hint: `one of ${LOG_LEVELS.join(', ')}` })
    }
    this.#levels.set(component, wanted)
    this.generation++
    return Object.fromEntries(this.#levels)
  }

  /** @returns severity that a line of the component must reach: the level of its nearest ancestor */
  threshold(component: string): number {
    for (let name = component; name !== ''; name = name.slice(0, Math.max(name.lastIndexOf(':'), 0))) {
      const level = this.#levels.get(name)
      if (level !== undefined) return SEVERITY[level]
    }
    return SEVERITY[this.#levels.get(REST) ?? 'info']
  }
}

type Emit = (level: LogLevel, component: string, text: string, fields: Fields) => void

export function createLog(options: LogOptions): NodeLog {
  const levels = new Levels(options.level)
  const ring = new LogRing()
  const { write = (line: string) => void process.stderr.write(line) } = options
  const format = { structured: undefined, text: formatText, terminal: formatForTerminal }[options.format]
  const sink = (line: string) => {
    ring.push(line)
    write(format === undefined ? line : format(JSON.parse(line) as LogLine))
  }
  const lines = pino(
    {
      level: 'trace',
      base: null,
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (level) => ({ level }) },
    },
    { write: sink },
  )
  const emit: Emit = (level, component, text, fields) => {
    if (level !== 'silent') lines[level]({ component, ...(loggable(fields) as Fields) }, text)
  }
  return {
    forComponent: (name) => createLogger(name, levels, emit),
    setLevel: (level, component = REST) => levels.set(level, component),
    level: () => LOG_LEVELS[levels.threshold(REST)]!,
    recent: () => ring.recent(),
    subscribe: (listener) => ring.subscribe(listener),
    tail: (signal) => ring.tail(signal),
  }
}

/** A line that is not written is not formatted, and the logger allocates nothing for it. */
function createLogger(component: string, levels: Levels, emit: Emit): Log {
  let generation = -1
  let threshold = 0
  const enabled = (level: LogLevel) => {
    if (generation !== levels.generation) {
      threshold = levels.threshold(component)
      generation = levels.generation
    }
    return SEVERITY[level] >= threshold
  }
  const own =
    (level: LogLevel) =>
    (text: string, fields: Fields = {}) => {
      if (enabled(level)) emit(level, component, text, fields)
    }
  const library =
    (level: LogLevel) =>
    (...args: unknown[]) => {
      if (!enabled(level)) return
      const { message, ...rest } = formatLibraryLine(args)
      emit(level, component, message, rest)
    }
  const isOurs = component === 'kairos' || component.startsWith('kairos:')
  // Some of our modules accept any libp2p logger, and so use libp2p's format strings.
  const ownError = (text: string, ...args: unknown[]) =>
    text.includes('%') ? library('error')(text, ...args) : own('error')(text, args[0] as Fields | undefined)
  const log = Object.assign(library('debug'), {
    trace: library('trace'),
    debug: own('debug'),
    info: own('info'),
    warn: own('warn'),
    error: isOurs ? ownError : library(LIBRARY_ERROR),
    isEnabled: enabled,
    newScope: (name: string) => createLogger(`${component}:${name}`, levels, emit),
  })
  return Object.defineProperty(log, 'enabled', ENABLED) as typeof log & Log
}

/**
 * All loggers share one getter. libp2p makes several loggers per stream, and separate getters would give each its own
 * V8 shape.
 */
const ENABLED = {
  get(this: { isEnabled(level: LogLevel): boolean }): boolean {
    return this.isEnabled('debug')
  },
}
