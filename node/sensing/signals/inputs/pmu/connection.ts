import { connect } from 'node:net'
import { addAbortSignal } from 'node:stream'
import { isDeepStrictEqual } from 'node:util'
import { CodedError, codeOf, messageOf } from '../../../../../protocols/shared/errors.ts'
import { rest } from '../../../../../protocols/shared/pause.ts'
import type { NamedSignal } from '../../own-signal.ts'
import type { SignalSettings } from '../../routes.ts'
import { parsePmuAddress } from '../../settings.ts'
import { COMMAND, encodeCommand } from './frames.ts'
import { PmuSession, type Received } from './session.ts'

const RETRY_MS = 1000
/** A connection is given up after this long without a data frame. */
const SILENCE_MS = 5000
/** With `host` times, a PMU whose clock is further off than this gets its times from this machine's clock. */
const MAX_OFF_S = { ahead: 2, behind: 10 }
const OFF_UTC =
  'the PMU’s clock is not synchronised, so its readings give no lag and are not kept; check its antenna, or give --times host'

interface Link {
  stop: AbortSignal
  /** Mesh time in milliseconds, with which commands are stamped. */
  now(): number
  /** The PMU has answered to this ID code before, so a failure is not blamed on the code. */
  hasAnswered?: boolean
}

/** Feeds a signal from its PMU, and reconnects for as long as that is away. @returns a function that disconnects */
export function readPmu(signal: NamedSignal): () => void {
  const stop = new AbortController()
  signal.connectionProblem = `not yet connected to ${signal.settings.pmu}`
  void keepReading(signal, stop.signal)
  return () => stop.abort()
}

async function keepReading(signal: NamedSignal, stop: AbortSignal): Promise<void> {
  const { settings, learned } = signal
  let hasAnswered = false
  while (!stop.aborted) {
    const session = new PmuSession(settings, learned.facts.source)
    let isClockUnset: boolean | undefined
    try {
      const link = { stop, now: () => signal.meshTimeMs, hasAnswered }
      await converse(settings.pmu!, session, link, ({ batch, problems, hasData }) => {
        if (problems.length > 0) signal.noteBad(problems.at(-1)!, problems.length)
        if (hasData) signal.connectionProblem = undefined
        if (batch.values.length === 0) return
        const { source } = session.choice!
        if (!isDeepStrictEqual(source, learned.facts.source)) learned.note({ source })
        if (batch.isClockFree) signal.note(OFF_UTC)
        // Only the first frames of a connection cannot be late, but no frame can be early.
        const aheadS = batch.times.at(-1)! - signal.meshTimeMs / 1000
        isClockUnset ||= aheadS > MAX_OFF_S.ahead || (isClockUnset === undefined && aheadS < -MAX_OFF_S.behind)
        signal.take({ ...batch, isClockUnset: isClockUnset && settings.times === 'host' })
      })
    } catch (error) {
      signal.connectionProblem = describeFailure(settings.pmu!, error)
    }
    hasAnswered ||= session.choice !== undefined
    await rest(RETRY_MS, stop)
  }
}

/** Asks a PMU whether its grid has 50 or 60 Hz. @throws {CodedError} E_SIGNAL_PMU, E_INVALID_INPUT */
export async function askNominalHz(settings: SignalSettings, link: Link): Promise<number> {
  const session = new PmuSession(settings)
  try {
    await converse(settings.pmu!, session, link, () => session.choice !== undefined)
    return session.choice!.station.nominalHz
  } catch (cause) {
    if (cause instanceof CodedError) throw cause
    const hint = 'check the address; with --rhythm 50Hz or 60Hz, the signal is added and waits for the PMU'
    throw new CodedError('E_SIGNAL_PMU', describeFailure(settings.pmu!, cause), { hint, cause })
  }
}

function describeFailure(address: string, error: unknown): string {
  const hint = error instanceof CodedError && error.hint !== undefined ? `; ${error.hint}` : ''
  return `cannot read ${address}: ${messageOf(error) || codeOf(error)}${hint}`
}

/** Runs one connection until `take` returns true. @throws why the connection has ended before that */
async function converse(
  address: string,
  session: PmuSession,
  { stop, now, hasAnswered }: Link,
  take: (received: Received) => boolean | void,
): Promise<void> {
  const socket = addAbortSignal(stop, connect({ ...parsePmuAddress(address), noDelay: true }))
  let problem: string | undefined
  const explain = (otherwise: string): Error => {
    if (socket.connecting) return new Error('the host does not answer')
    if (session.isHolding && !problem) return new Error('the PMU has not sent its changed configuration')
    const unanswered = `the PMU sends no configuration for the stream ${session.streamId}; give its ID code with --pmu-id`
    return new Error(problem ?? (session.choice === undefined && !hasAnswered ? unanswered : otherwise))
  }
  const timer = setTimeout(() => socket.destroy(explain('the PMU sends no data')), SILENCE_MS)
  const send = (command: number): void => {
    // Commands must not pile up for a device that reads none.
    if (!socket.writableNeedDrain) socket.write(encodeCommand(session.streamId, command, now()))
  }
  try {
    send(COMMAND.sendConfiguration)
    for await (const chunk of socket) {
      const received = session.receive(chunk as Buffer)
      if (take(received) === true) return
      problem = received.hasData ? undefined : (received.problems.at(-1) ?? problem)
      if (received.hasData) timer.refresh()
      for (const command of received.commands) send(command)
    }
    throw explain('the PMU has closed the connection')
  } finally {
    clearTimeout(timer)
    socket.destroy()
  }
}
