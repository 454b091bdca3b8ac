import type { Ed25519PrivateKey } from '@libp2p/interface'
import {
  commandBody,
  DOMAIN,
  sealCommand,
  type EpochApplication,
  type GovernanceCommand,
  type MeshState,
  type Motion,
} from '../../../../consensus/chain/index.ts'
import { isOpen, isPending } from '../../../../consensus/chain/governance.ts'
import { MAX_MOTION_HEIGHTS, MOVE_WINDOW } from '../../../../consensus/chain/limits.ts'
import { isVersion9 } from '../../../../consensus/chain/sites.ts'
import { includesKey } from '../../../../consensus/chain/validators.ts'
import { equalBytes } from '../../../../consensus/light/bytes.ts'
import { kairos, RECOVER, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { sha256 } from '../../../../protocols/shared/sha256.ts'
import { sign } from '../../../../protocols/shared/signature.ts'
import { ERRORS } from '../../../base/host/errors.ts'
import type { Change } from '../../../../consensus/chain/types.ts'
import type { MotionOptions } from '../routes.ts'
import type { MotionRow } from '../types.ts'
import type { Naming } from '../documents.ts'
import { motionRow } from './rows.ts'
import type { LocalChain } from '../epochs/local-chain.ts'

/** By default, a motion can pass for two weeks. */
const DEFAULT_OPEN_S = 14 * 86_400
/** If a command is not in an epoch after this time, the chain is assumed to have no quorum. */
const INCLUSION_TIMEOUT_MS = 30_000

export interface MotionsInit {
  privateKey: Ed25519PrivateKey
  localChain: LocalChain
  naming: Naming
  /** The cell of this node. */
  cell: string
  /** The time that this validator proposes for epochs, Unix milliseconds. */
  now: () => number
  /** Sends a command to all other validators. */
  publish: (bytes: Uint8Array) => void
}

/** Motions and votes of this validator on operators and policy. */
export class Motions {
  readonly #init: MotionsInit

  constructor(init: MotionsInit) {
    this.#init = init
  }

  list(): MotionRow[] {
    const { state } = this.#init.localChain
    const pending = state.motions.filter((motion) => isPending(motion, state.height))
    return pending.map((motion) => this.#row(motion, state))
  }

  /** Returns a motion that the state still has, also one that has ended. @throws {CodedError} E_MOTION_UNKNOWN */
  show(id: string): MotionRow {
    return this.#row(this.#require(id), this.#init.localChain.state)
  }

  /** @throws {CodedError} E_NOT_VALIDATOR, E_MOTION_REFUSED, E_OUTCOME_UNKNOWN */
  async move(change: Change, options: MotionOptions): Promise<MotionRow> {
    const { mesh, height: at } = this.#init.localChain.state
    const [by, { effectiveAt = 0 }] = [this.#requireVote(), options]
    const command = { kind: 'move', mesh, by, at, change, effectiveAt, ...this.#chooseEnd(options) } as const
    return this.#submit(command, sha256(commandBody(command)))
  }

  /** At the fastest pace, the epochs last as long as the time. Rules before version 9 know only the epochs. */
  #chooseEnd({ expiresIn, expiresInSeconds = DEFAULT_OPEN_S }: MotionOptions): { expires: number; deadline?: number } {
    const { height, policy, time } = this.#init.localChain.state
    if (expiresIn !== undefined) return { expires: height + expiresIn }
    const epochs = Math.ceil((1000 * expiresInSeconds) / policy.epochMs) + MOVE_WINDOW
    if (!isVersion9(policy)) return { expires: height + Math.min(epochs, MAX_MOTION_HEIGHTS) }
    return { expires: height + epochs, deadline: Math.ceil(Math.max(time, this.#init.now()) + 1000 * expiresInSeconds) }
  }

  /** A vote that is repeated, or that agrees with the result, changes nothing. @throws {CodedError} as `move`; E_MOTION_UNKNOWN */
  async vote(id: string, yes: boolean): Promise<MotionRow> {
    const [motion, row, by] = [this.#require(id), this.show(id), this.#requireVote()]
    if (includesKey(yes ? motion.yes : motion.no, by) && row.state === 'open') return row
    if (row.state === (yes ? 'carried' : 'defeated')) return row
    if (row.state !== 'open') throw ended(row)
    return this.#submit({ kind: 'vote', mesh: this.#init.localChain.state.mesh, by, motion: motion.id, yes }, motion.id)
  }

  /** @throws {CodedError} as `vote` */
  async withdraw(id: string): Promise<MotionRow> {
    const [{ id: motion }, row, by] = [this.#require(id), this.show(id), this.#requireVote()]
    if (row.state === 'withdrawn') return row
    if (row.state !== 'open') throw ended(row)
    return this.#submit({ kind: 'withdraw', mesh: this.#init.localChain.state.mesh, by, motion }, motion)
  }

  #require(id: string): Motion {
    const motion = find(this.#init.localChain.state, Buffer.from(id, 'hex'))
    if (motion === undefined) throw unknownMotion(id)
    return motion
  }

  #row(motion: Motion, state: MeshState): MotionRow {
    return motionRow(motion, state, this.#init.naming, this.#init.cell)
  }

  /** Signs and publishes a command, and resolves when it is in a final epoch. */
  async #submit(command: GovernanceCommand, motion: Uint8Array): Promise<MotionRow> {
    const { privateKey, localChain, publish } = this.#init
    const body = commandBody(command)
    const bytes = sealCommand(body, await sign(privateKey, DOMAIN.governance, body))
    const code = putGovernance(localChain.application, bytes)
    if (code !== undefined) throw refusedMotion(code)
    const included = this.#untilIncluded(
      bytes,
      motion,
      command.kind === 'withdraw' ? 'withdrawn' : command.kind === 'vote' && !command.yes ? 'defeated' : 'carried',
    )
    publish(bytes)
    return included
  }

  #untilIncluded(bytes: Uint8Array, id: Uint8Array, wanted: MotionRow['state']): Promise<MotionRow> {
    const { localChain } = this.#init
    const { promise, resolve, reject } = Promise.withResolvers<MotionRow>()
    let last: Motion | undefined = find(localChain.state, id)
    const unlisten = localChain.onFinal(({ block }, state) => {
      const motion = find(state, id)
      last = motion ?? last
      // The motion itself has not reached the chain yet.
      if (last === undefined) return
      if (block.governance.some((each) => equalBytes(each, bytes))) return resolve(this.#row(last, state))
      if (motion !== undefined && isOpen(motion, state.height + 1)) return
      // Other validators have decided it meanwhile.
      const row = this.#row(last, state)
      if (row.state === wanted) resolve(row)
      else reject(ended(row, 'E_MOTION_REFUSED'))
    })
    const late = setTimeout(() => reject(notIncluded()), INCLUSION_TIMEOUT_MS).unref()
    return promise.finally(() => {
      clearTimeout(late)
      unlisten()
    })
  }

  #requireVote(): Uint8Array {
    const key = this.#init.privateKey.publicKey.raw
    if (this.#init.localChain.state.validators.some((validator) => equalBytes(validator.key, key))) return key
    const { operators, validators } = this.#init.localChain.state
    const own = operators.find(({ cell }) => cell === this.#init.cell)?.validators ?? []
    const names = (own.length > 0 ? own : validators.map((one) => one.key))
      .slice(0, 3)
      .map((one) => this.#init.naming.named(one).name)
    throw new CodedError(
      'E_NOT_VALIDATOR',
      'only validators can make motions and vote, and this node is not a validator now',
      {
        hint: `run the command on a validator, such as ${names.join(' or ')}`,
      },
    )
  }
}

/** A command that is already pending may be sent again without an error. */
function putGovernance({ pending }: EpochApplication, bytes: Uint8Array): string | undefined {
  const code = pending.putGovernance(bytes)
  return code === 'E_GOVERNANCE_PENDING' ? undefined : code
}

function find({ motions }: MeshState, id: Uint8Array): Motion | undefined {
  return motions.find((motion) => equalBytes(motion.id, id))
}

function refusedMotion(code: string): CodedError {
  const why = ERRORS[code]?.meaning ?? 'the rules of the chain do not allow that'
  return new CodedError('E_MOTION_REFUSED', `${why} (${code})`, {
    hint: `${kairos('validators')} shows the set, ${kairos('validator motions')} what is being voted on`,
  })
}

export function unknownMotion(id: string): CodedError {
  return new CodedError('E_MOTION_UNKNOWN', `no open motion has an id that begins with ${id}`, {
    hint: `${kairos('validator motions')} lists them; a motion that has ended accepts no votes`,
  })
}

function ended({ state }: MotionRow, code = 'E_MOTION_UNKNOWN'): CodedError {
  const how =
    state === 'carried' ? 'has passed' : state === 'lapsed' || state === 'open' ? 'has lapsed' : `was ${state}`
  return new CodedError(code, `the motion ${how} already`, {
    hint: `${kairos('validator motions')} lists the open motions, and ${kairos('validator move')} makes a new one`,
  })
}

/** This is not E_NO_QUORUM, because the command was published, and a client must not repeat it on another node. */
function notIncluded(): CodedError {
  return new CodedError(
    'E_OUTCOME_UNKNOWN',
    'it is not in an epoch yet, because validators with more than a third of the voting power are offline',
    {
      hint: suggest`nothing is lost: it goes into the next epoch; ${kairos('validators')} shows who is connected, and ${RECOVER} helps if they are gone for good`,
    },
  )
}
