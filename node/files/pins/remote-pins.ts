import { askPins, type PinOp } from '../../../protocols/pins/index.ts'
import { kairos } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { machineTime } from '../../base/host/wall-clock.ts'
import type { Asker } from '../../base/http/caller.ts'
import { askCell, type AskRules, isOfCell, type PeerNode } from '../../mesh/membership/index.ts'
import { claimantFor, withClaim, withoutClaims, type ClaimedPin } from './claims/claims.ts'
import type { Content } from '../content/index.ts'
import { forReader } from './claims/readers.ts'
import { requireOwnersRights } from './claims/owners.ts'
import { claimedPinOf, pinRequestOf } from './documents.ts'
import type { Handovers } from './handovers.ts'
import type {
  PinDocument,
  PinListDocument,
  PinOptions,
  PinRemoval,
  PinRemovalDocument,
  PinStatus,
  PinStatusDocument,
  PinStatusListDocument,
  PinUpdate,
  PinWait,
} from './schemas.ts'
import type { PinFilter, PinPage } from './routes.ts'
import type { PinOperations, PinReads } from './types.ts'
import { askedMetadata, asNoted, joinFileName } from './marks/file-name.ts'
import { untilUpdated } from './until-updated.ts'
import { untilPinned } from './wait.ts'

/** The limit on rows in one page that is requested from a full node. */
const MAX_ROWS = 100
const WRITES: readonly PinOp[] = ['add', 'remove', 'update']
const ASKING: AskRules = {
  final:
    /^(?!E_(PEER_UNREACHABLE|TIMEOUT|PINS_PROTOCOL|STREAM_CLOSED|FRAME_TRUNCATED|NO_QUORUM|OUTCOME_UNKNOWN|STOPPING)$)/,
  maxAsked: 3,
  // A node that is offline says so at once, instead of dialling its whole cell.
  nodes: ({ network, membership }) => network.libp2p.getPeers().filter((peer) => isOfCell(membership, peer, ['full'])),
  failure: (cell, failures) => (failures.length === 0 ? noHost(cell) : undefined),
}

export function askingFullNodes(node: PeerNode): LightClientInit['ask'] {
  return (op, args, signal) =>
    askCell(node, ASKING, { cell: node.membership.self.cell, signal }, (peer, sending) =>
      askPins(node.network.libp2p, peer, { op, args: jsonOf(args) }, signal, WRITES.includes(op) ? sending : undefined),
    )
}

export interface LightClientInit {
  /** What this node keeps itself. */
  own: PinOperations
  /** Asks a full node of the cell. @throws {CodedError} E_PEER_UNREACHABLE when none is connected, or its refusal */
  ask: (op: PinOp, args: readonly unknown[], signal: AbortSignal) => Promise<unknown>
  /** Keeps this node's blocks of each pin that it asks for. */
  handovers?: Pick<Handovers, 'request'>
  /** Holds a token that calls here to its own rights, because the full node knows only this node. */
  content?: Pick<Content, 'guardOf' | 'resolve'>
  /** Unix milliseconds. */
  now?: () => number
}

/**
 * The pinset of a light node, which asks the full nodes of its cell. Pins that it keeps itself (`local`) come first
 * when a pin is named.
 */
export class LightClientPins implements PinOperations {
  readonly #init: LightClientInit

  constructor(init: LightClientInit) {
    this.#init = init
  }

  async add(path: string, { local, ...given }: PinOptions, asker: Asker): Promise<PinDocument> {
    if (local === true) return this.#init.own.add(path, given, asker)
    const { now = machineTime } = this.#init
    const request = pinRequestOf(given, now())
    await this.#vet(path, asker, (pin, cid) => withClaim(pin, claimantFor(cid, request), request))
    const send = async ({ fileName, addedAt, ...others }: PinOptions): Promise<PinDocument> => {
      // The full node takes notes as metadata, which replaces what the pin has.
      const isNoted = others.added === undefined && (fileName ?? addedAt) !== undefined
      const known = isNoted ? await this.findInCell(path, asker) : undefined
      const notes = isNoted && askedMetadata(asNoted(given, now()), known && joinFileName(known), now())
      return this.#askToPin(path, 'add', [path, { ...others, ...notes }], asker)
    }
    return given.added === undefined ? send(given) : untilUpdated(send(given), () => send(asNoted(given, now())))
  }

  async findInCell(path: string, { signal }: Asker): Promise<PinDocument | undefined> {
    return (await this.#init.ask('get', [path], signal).catch((error: unknown) => {
      // A node that may not read pins is still held to its own rights there.
      if (!/^E_(PIN_UNKNOWN|NAME_UNKNOWN|FORBIDDEN)$/.test(codeOf(error))) throw error
    })) as PinDocument | undefined
  }

  /** The full node knows only this node, so the rights of a token that calls here are checked before it is asked. */
  async #vet(path: string, asker: Asker, change: (pin: ClaimedPin, cid: string) => ClaimedPin | undefined) {
    const caller = asker.caller
    if (caller.may === undefined) return
    const found = await this.findInCell(path, asker)
    if (found === undefined) return
    const pin = claimedPinOf(found)
    requireOwnersRights(caller, [[found.cid, pin, change(pin, found.cid)]])
  }

  async #askToPin(path: string, op: 'add' | 'update', args: readonly unknown[], asker: Asker): Promise<PinDocument> {
    const { ask, handovers, content } = this.#init
    await content?.guardOf(asker)?.requireBelow(await content.resolve(path, asker), {}, asker.signal)
    const send = () => ask(op, args, asker.signal) as Promise<PinDocument>
    return handovers?.request(path, asker.signal, send) ?? send()
  }

  async *addAndWait(path: string, options: PinOptions, wait: PinWait, asker: Asker) {
    const { cid } = await this.add(path, options, asker)
    const local = options.local === true
    yield* untilPinned(() => this.status(cid, { local }, asker), wait, asker.signal)
  }

  async remove(path: string, asker: Asker, which: PinRemoval = {}): Promise<PinRemovalDocument> {
    const { own, ask } = this.#init
    const there = async (): Promise<unknown> => {
      await this.#vet(path, asker, (pin) => withoutClaims(pin, which))
      const { dropsVersions: _, ...asked } = which
      return ask('remove', [path, asked], asker.signal).catch((error: unknown) => {
        if (which.name === undefined || codeOf(error) !== 'E_PARAMETER') throw error
        throw new CodedError('E_MEMBER_OUTDATED', 'the full node that was asked cannot remove one name of a pin yet', {
          hint: `upgrade the full nodes; ${kairos(`pin rm ${path}`)} removes the content under all its names`,
        })
      })
    }
    return (await orElse(() => own.remove(path, asker, which), there)) as PinRemovalDocument
  }

  async update(from: string, to: string, options: PinUpdate, asker: Asker): Promise<PinDocument> {
    const { own } = this.#init
    const asked = async (): Promise<unknown> => {
      if (!options.keep) await this.#vet(from, asker, (pin) => withoutClaims(pin, options))
      return this.#askToPin(to, 'update', [from, to, options], asker)
    }
    return (await orElse(() => own.update(from, to, options, asker), asked)) as PinDocument
  }

  async list({ local, ...filter }: PinFilter, page: PinPage, asker: Asker): Promise<PinListDocument> {
    if (local === true) return this.#init.own.list(forReader(filter, asker.caller), page, asker)
    return (await this.#askForPage('list', filter, page, asker)) as PinListDocument
  }

  async get(path: string, asker: Asker): Promise<PinDocument> {
    const { own, ask } = this.#init
    return (await orElse(
      () => own.get(path, asker),
      () => ask('get', [path], asker.signal),
    )) as PinDocument
  }

  async status(path: string, { local }: { local: boolean }, asker: Asker): Promise<PinStatusDocument> {
    const { own, ask } = this.#init
    const here = (): Promise<PinStatusDocument> => own.status(path, { local: true }, asker)
    if (local) return here()
    return (await orElse(here, () => ask('status', [path], asker.signal))) as PinStatusDocument
  }

  async statuses(
    { local: isOwn, ...filter }: PinFilter & { statuses?: readonly PinStatus[] },
    { local, waitMs: _waitMs, ...page }: PinPage & { local: boolean; waitMs?: number },
    asker: Asker,
  ): Promise<PinStatusListDocument> {
    if (local || isOwn === true)
      return this.#init.own.statuses(forReader(filter, asker.caller), { ...page, local: true }, asker)
    return (await this.#askForPage('statuses', filter, page, asker)) as PinStatusListDocument
  }

  #askForPage(op: 'list' | 'statuses', filter: PinFilter, page: PinPage, asker: Asker): Promise<unknown> {
    const ask = (given: object) => this.#init.ask(op, [given, short(page)], asker.signal)
    return untilUpdated(ask(forReader(filter, asker.caller)), () =>
      ask({ ...filter, features: undefined, withNames: undefined }),
    )
  }

  async recover(path: string | undefined, { local }: { local: boolean }, asker: Asker) {
    const { own, ask } = this.#init
    const here = (): Promise<{ recovered: number }> => own.recover(path, { local: true }, asker)
    const there = async (): Promise<{ recovered: number }> =>
      (await ask('recover', [path ?? null, { local: false }], asker.signal)) as { recovered: number }
    if (local) return here()
    if (path !== undefined) return (await orElse(here, there)) as { recovered: number }
    const [mine, others] = [await here(), await there()]
    return { recovered: mine.recovered + others.recovered }
  }

  verify(path: string, options: { repair: boolean }, asker: Asker) {
    return this.#init.own.verify(path, options, asker)
  }

  stale(): PinReads {
    const { own, ask } = this.#init
    return new LightClientPins({ own, ask: (op, args, signal) => ask('stale', [op, args], signal) })
  }

  async plan(): Promise<never> {
    throw notHere('what repair would move')
  }

  export(): never {
    throw notHere('the pinset of a cell as a file')
  }

  import(): never {
    throw notHere('the pinset of a cell from a file')
  }
}

/** Pins that this node keeps itself must not be mistaken for pins that its cell has agreed on. */
function notHere(what: string): CodedError {
  return new CodedError('E_NOT_IN_ROLE', `a light node does not have ${what}`, {
    hint: `ask a full node of the cell; ${kairos('pin ls --local')} lists what this node keeps itself`,
  })
}

/** Asks the cell about what this node does not keep itself. */
async function orElse<T>(here: () => Promise<T>, there: () => Promise<unknown>): Promise<unknown> {
  try {
    return await here()
  } catch (error) {
    if (codeOf(error) !== 'E_PIN_UNKNOWN') throw error
    return there()
  }
}

function short(page: PinPage): PinPage {
  return { ...page, limit: Math.min(page.limit, MAX_ROWS) }
}

function noHost(cell: string): CodedError {
  return new CodedError(
    'E_PEER_UNREACHABLE',
    `no full node of cell ${cell} is connected, and a light node needs one for this`,
    {
      hint: `${kairos('peers')} shows which peers are connected; to pin on this node only, use --local`,
    },
  )
}

/** Drops undefined values, which dag-cbor cannot encode. */
function jsonOf(args: readonly unknown[]) {
  return JSON.parse(JSON.stringify(args)) as []
}
