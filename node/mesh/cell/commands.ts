import { randomBytes } from 'node:crypto'
import type { Cell } from '../../../consensus/raft/index.ts'
import {
  CORE_TABLE,
  limitRaise,
  requestOf,
  SESSION_WINDOW,
  type Command,
  type CommandTable,
  type FeatureRequest,
  type Result,
} from '../../../consensus/cell-state/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf, messageOf } from '../../../protocols/shared/errors.ts'
import { ERRORS } from '../../base/host/errors.ts'
import { clock } from '../../base/host/monotonic-clock.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import { noteChange } from '../../base/http/call-changes.ts'

type Distribute<T> = T extends unknown ? Omit<T, 'v' | 'id' | 'session' | 'time'> : never
/** Accepts byte arrays over any kind of buffer. */
type WithAnyBuffer<T> = T extends Uint8Array
  ? Uint8Array
  : T extends object
    ? { [K in keyof T]: WithAnyBuffer<T[K]> }
    : T
/** A command without its version, id, session and time, which `Commands` adds. */
export type Request = WithAnyBuffer<Distribute<Command>>

/** The preconditions of a proposal: all members know the command, and this node's clock is right. */
interface Conditions {
  /** @throws {CodedError} E_MEMBER_OUTDATED, E_CELL_CLOCK */
  require(version: number, type: string): Promise<void>
  readonly now?: (() => number) | undefined
}

/** The limit on this node's commands in flight. */
const MAX_IN_FLIGHT = 256
export const COMMAND_TIMEOUT_MS = 10_000
const LATE_MS = 100

interface Session {
  readonly client: string
  readonly opened: number
  sequence: number
  /** The sequence numbers of the commands in flight, in ascending order. */
  readonly inFlight: Set<number>
  isForgotten: boolean
}

/** Proposes commands within a client session, so that each is applied only once, however often it is sent. */
export class Commands {
  readonly #cell: Pick<Cell, 'applied' | 'read' | 'propose'>
  readonly #onCommit: (ms: number) => void
  readonly #table: CommandTable
  readonly #conditions: Conditions | undefined
  #session: Promise<Session> | undefined
  #inFlight = 0
  #hasRaisedLimit = false

  /** @param conditions - if omitted, every member is assumed to know all commands */
  constructor(
    cell: Pick<Cell, 'applied' | 'read' | 'propose'>,
    onCommit: (ms: number) => void,
    table: CommandTable = CORE_TABLE,
    conditions?: Conditions,
  ) {
    this.#cell = cell
    this.#onCommit = onCommit
    this.#table = table
    this.#conditions = conditions
  }

  /**
   * @returns what the state machine answered
   * @throws {CodedError} E_NO_QUORUM, E_OUTCOME_UNKNOWN, E_CELL_BUSY, E_MEMBER_OUTDATED, E_CELL_CLOCK; or the code of the state machine's refusal
   */
  async submit(request: Request | FeatureRequest, timeoutMs = COMMAND_TIMEOUT_MS): Promise<Result & { ok: true }> {
    if (this.#inFlight >= MAX_IN_FLIGHT) {
      throw new CodedError('E_CELL_BUSY', 'too many commands of this node are under way', {
        hint: 'try again in a moment',
      })
    }
    this.#inFlight += 1
    try {
      const deadline = performance.now() + timeoutMs
      const mayRaise = !this.#hasRaisedLimit
      const result = await this.#propose(request, deadline)
      if (result.ok || result.code !== 'E_STATE_FULL' || !mayRaise) return accepted(result)
      accepted(await this.#propose(requestOf(limitRaise, {}), deadline))
      this.#hasRaisedLimit = true
      return accepted(await this.#propose(request, deadline))
    } finally {
      this.#inFlight -= 1
    }
  }

  /** @throws {CodedError} E_MEMBER_OUTDATED, E_CELL_CLOCK */
  async requireKnown(type: string): Promise<void> {
    await this.#conditions?.require(this.#table.versionOf(type), type)
  }

  async #propose(request: Request | FeatureRequest, deadline: number): Promise<Result> {
    const { session, sequence } = await this.#begin(deadline)
    const { client, opened } = session
    try {
      const id = `${client}.${sequence}`
      const v = this.#table.versionOf(request.type)
      await this.#conditions?.require(v, request.type)
      const command = {
        ...request,
        v,
        id,
        session: { client, opened, sequence },
        time: (this.#conditions?.now ?? machineTime)(),
      }
      const started = performance.now()
      const { result } = await this.#answer(id, this.#table.codec.encode(command), deadline - started)
      this.#onCommit(performance.now() - started)
      if ((result as Result).ok) noteChange()
      if (!isForgotten(result as Result)) return result as Result
      session.isForgotten = true
      throw forgotten()
    } catch (error) {
      if (codeOf(error) === 'E_OUTCOME_UNKNOWN') noteChange()
      throw error
    } finally {
      session.inFlight.delete(sequence)
    }
  }

  /**
   * Proposes a command and waits for its result. Members skip an entry that they cannot decode, so it gets no result.
   * Decoding is slower than encoding, so this node checks its own command only when the result is late.
   *
   * @throws {CodedError} E_INVALID_INPUT
   */
  async #answer(id: string, command: Uint8Array, timeoutMs: number) {
    const unreadable = Promise.withResolvers<never>()
    const stop = clock.after(LATE_MS, () => {
      try {
        this.#table.codec.decode(command)
      } catch (error) {
        unreadable.reject(new CodedError('E_INVALID_INPUT', messageOf(error)))
      }
    })
    try {
      return await Promise.race([this.#cell.propose(id, command, timeoutMs), unreadable.promise])
    } finally {
      stop()
    }
  }

  /** Allocates a sequence number. It opens a new session rather than reuse the slot of a command that is in flight. */
  async #begin(deadline: number): Promise<{ session: Session; sequence: number }> {
    for (;;) {
      const opening = (this.#session ??= this.#open(deadline - performance.now()))
      const session = await opening.catch((error: unknown) => {
        this.#end(opening)
        throw error
      })
      const sequence = session.sequence + 1
      const [oldest = sequence] = session.inFlight
      if (!session.isForgotten && sequence < oldest + SESSION_WINDOW) {
        session.sequence = sequence
        session.inFlight.add(sequence)
        return { session, sequence }
      }
      this.#end(opening)
    }
  }

  /** Opens a session after a linearizable read, because a session opened at a stale index would count as expired. */
  async #open(timeoutMs: number): Promise<Session> {
    await this.#cell.read(timeoutMs)
    return {
      client: randomBytes(12).toString('base64url'),
      opened: this.#cell.applied,
      sequence: 0,
      inFlight: new Set(),
      isForgotten: false,
    }
  }

  /** Ends the session, unless it has been replaced already. The next command opens a new one. */
  #end(session: Promise<Session>): void {
    if (this.#session === session) this.#session = undefined
  }
}

function isForgotten(result: Result): boolean {
  return !result.ok && result.code === 'E_COMMAND_STALE'
}

/** The first attempt may have been applied before the session expired, so the outcome is unknown. */
function forgotten(): CodedError {
  return new CodedError(
    'E_OUTCOME_UNKNOWN',
    'the cell no longer knows the command: it may or may not have been applied',
    {
      hint: 'check whether it took effect before you try again',
    },
  )
}

function accepted(result: Result): Result & { ok: true } {
  if (result.ok) return result
  throw new CodedError(result.code, refusalOf(result), { hint: hintOf(result) })
}

/** Describes a refusal, with the item that caused it and the numbers of wanted and possible copies. */
function refusalOf({ code, at, wants, has }: Result & { ok: false }): string {
  const meaning = ERRORS[code]?.meaning ?? 'The cell refused the command.'
  const lack = wants === undefined || has === undefined ? '' : ` It wants ${lackOf(wants, has)}.`
  return `${meaning}${lack}${at === undefined || at === 0 ? '' : ` (number ${at + 1} of the command)`}`
}

function hintOf({ has }: Result & { ok: false }): string | undefined {
  if (has === undefined) return undefined
  const more = `add more members, each in its own failure domain, with ${kairos('invite --role full')}`
  return has === 0 ? more : `ask for fewer copies (\`--rmin ${has}\`), or ${more}`
}

function lackOf(wants: number, has: number): string {
  const copies = wants === 1 ? '1 copy' : `${wants} copies`
  if (has === 0) return `${copies}, and no member can hold one`
  return has === 1
    ? `${copies}, and only 1 member or failure domain can hold one`
    : `${copies}, and only ${has} members or failure domains can hold one each`
}
