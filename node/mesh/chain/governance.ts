import type { Ed25519PrivateKey } from '@libp2p/interface'
import {
  commandBody,
  DOMAIN,
  sealCommand,
  type EpochApplication,
  type GovernanceCommand,
  type MeshState,
  type Motion,
} from '../../../consensus/chain/index.ts'
import { isPending } from '../../../consensus/chain/governance.ts'
import { equalBytes } from '../../../consensus/light/bytes.ts'
import { RECOVER, suggest } from '../../../protocols/shared/advice.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { sha256 } from '../../../protocols/shared/sha256.ts'
import { sign } from '../../../protocols/shared/signature.ts'
import { ERRORS } from '../../base/host/errors.ts'
import type { Change } from '../../../consensus/chain/types.ts'
import type { MotionOptions } from './routes.ts'
import type { MotionRow } from './types.ts'
import { motionRow, type Naming } from './documents.ts'
import type { LocalChain } from './epochs/local-chain.ts'

/** The default number of epochs in which a motion can pass. */
const DEFAULT_EXPIRY = 100_000
/** If a command is not in an epoch after this time, the chain is assumed to have no quorum. */
const INCLUSION_TIMEOUT_MS = 30_000

export interface MotionsInit {
  privateKey: Ed25519PrivateKey
  localChain: LocalChain
  naming: Naming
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
    return pending.map((motion) => motionRow(motion, state, this.#init.naming))
  }

  /** @throws {CodedError} E_NOT_VALIDATOR, E_MOTION_REFUSED, E_OUTCOME_UNKNOWN */
  async move(change: Change, { effectiveAt = 0, expiresIn = DEFAULT_EXPIRY }: MotionOptions): Promise<MotionRow> {
    const { mesh, height: at } = this.#init.localChain.state
    const by = this.#requireVote()
    const command = { kind: 'move', mesh, by, at, change, expires: at + expiresIn, effectiveAt } as const
    return this.#submit(command, sha256(commandBody(command)))
  }

  /** @throws {CodedError} as `move`; E_MOTION_UNKNOWN */
  async vote(motion: string, yes: boolean): Promise<MotionRow> {
    const id = new Uint8Array(Buffer.from(motion, 'hex'))
    if (find(this.#init.localChain.state, id) === undefined) throw unknownMotion(motion)
    const { mesh } = this.#init.localChain.state
    return this.#submit({ kind: 'vote', mesh, by: this.#requireVote(), motion: id, yes }, id)
  }

  /** Signs and publishes a command, and resolves when it is in a final epoch. */
  async #submit(command: GovernanceCommand, motion: Uint8Array): Promise<MotionRow> {
    const { privateKey, localChain, publish } = this.#init
    const body = commandBody(command)
    const bytes = sealCommand(body, await sign(privateKey, DOMAIN.governance, body))
    const code = putGovernance(localChain.application, bytes)
    if (code !== undefined) throw refusedMotion(code)
    const included = this.#untilIncluded(bytes, motion)
    publish(bytes)
    return included
  }

  #untilIncluded(bytes: Uint8Array, id: Uint8Array): Promise<MotionRow> {
    const { localChain, naming } = this.#init
    const { promise, resolve, reject } = Promise.withResolvers<MotionRow>()
    let last: Motion | undefined = find(localChain.state, id)
    const unlisten = localChain.onFinal(({ block }, state) => {
      const motion = find(state, id)
      last = motion ?? last
      // The motion itself has not reached the chain yet.
      if (last === undefined) return
      if (block.governance.some((each) => equalBytes(each, bytes))) return resolve(motionRow(last, state, naming))
      if (motion === undefined || !isPending(motion, state.height)) reject(decidedBefore())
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
    const names = this.#init.localChain.state.validators.slice(0, 3).map((one) => this.#init.naming.named(one.key).name)
    throw new CodedError('E_NOT_VALIDATOR', 'only validators can move and vote, and this node is not a validator now', {
      hint: `run the command on a validator, such as ${names.join(' or ')}`,
    })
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
    hint: '`kairos validators` shows the set, `kairos validator motions` what is being voted on',
  })
}

function unknownMotion(id: string): CodedError {
  return new CodedError('E_MOTION_UNKNOWN', `no motion that is open begins with ${id}`, {
    hint: '`kairos validator motions` lists them',
  })
}

function decidedBefore(): CodedError {
  return new CodedError('E_MOTION_REFUSED', 'the motion was decided, or has lapsed, before this was in an epoch', {
    hint: '`kairos validators` shows the current validators and policy',
  })
}

/** This is not E_NO_QUORUM, because the command was published, and a client must not repeat it on another node. */
function notIncluded(): CodedError {
  return new CodedError(
    'E_OUTCOME_UNKNOWN',
    'it is in no epoch yet: validators with more than a third of the voting power are offline',
    {
      hint: suggest`nothing is lost: it goes into the next epoch; \`kairos validators\` shows who is connected, and ${RECOVER} helps if they are gone for good`,
    },
  )
}
