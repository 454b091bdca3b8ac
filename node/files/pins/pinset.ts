import { isMemoryPin, pinOf, storedClaims, pins, type AgreedPin } from '../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { steadyClock, type WallClock } from '../../base/host/wall-clock.ts'
import { callerOf, isOfCall } from '../../base/http/call-signals.ts'
import { ALL_RESOURCES, mayAccess } from '../../base/http/rights.ts'
import { addClaim, endClaims, moveClaim, notPinned } from './claims/agreed-claims.ts'
import type { Proposer } from './claims/claim-writer.ts'
import { addLightClaim, copyLightClaim, endLightClaim, type LightCaller } from './claims/light-claims.ts'
import { PinBatches } from './claims/pin-batches.ts'
import { requireOwnersRights } from './claims/owners.ts'
import type { Removals } from './claims/removals.ts'
import { importIntoCell } from './import/agreed-import.ts'
import { claimsOn } from './claims/claim-edit.ts'
import type {
  PinDocument,
  PinExportRow,
  PinImportRow,
  PinListDocument,
  PinOptions,
  PinRemoval,
  PinRemovalDocument,
  PinRewrite,
  PinUpdate,
} from './schemas.ts'
import type { PinFilter, PinPage } from './routes.ts'
import type { PinImportLine } from './types.ts'
import type { PinsetIndex, Index } from './pinset-index.ts'
import { claimDocumentOf, documentOf, exportRowOf, pinRequestOf, pinCidOf } from './documents.ts'
import type { PinCell, PinContent, PinMesh } from './ports.ts'
import { beginPeriod } from './claims/timed-claims.ts'
import { askedMetadata } from './marks/file-name.ts'
import { matcherOf } from './own-pin.ts'

/** Pins that are looked at for one page: a filter that matches nothing must not go through a million at once. */
const MAX_LOOKED_AT = 20_000

export interface AgreedInit {
  cell: PinCell
  content: PinContent
  mesh: PinMesh
  pinsetIndex: PinsetIndex
  removals?: Removals | undefined
  /** It defaults to the machine's clock. */
  clock?: WallClock
}

/** Proposes changes to the pinset that the cell agrees on, and lists it in pages. */
export class AgreedPins {
  readonly #init: AgreedInit
  readonly #clock: WallClock
  readonly #batches: PinBatches

  constructor(init: AgreedInit) {
    this.#init = init
    this.#batches = new PinBatches(init.cell)
    this.#clock = init.clock ?? steadyClock()
  }

  async add(path: string, options: PinOptions, signal: AbortSignal): Promise<PinDocument> {
    const { mesh } = this.#init
    if (options.local === true) throw notLocal()
    const cid = await this.cidOf(path, signal)
    const period = beginPeriod(this.#clock)
    const asked = { ...options, ...askedMetadata(options, await this.#metadataOf(cid, options), this.#clock.now()) }
    const request = pinRequestOf(asked, period.start, (member) => mesh.peerIdOf(member))
    const { follows, publishes = false, marksPublic, keepRecursive = false } = options
    const markKey = marksPublic === true ? (follows === undefined ? cid : `@${follows}`) : undefined
    const proposer = { ...this.#proposer(signal), mayWiden: publishes, markKey, keepRecursive }
    const light = lightClaimantOf(signal)
    await (light === undefined
      ? addClaim(proposer, cid, request, follows)
      : addLightClaim(proposer, light, cid, request))
    await period.note(cid, request.expires)
    return this.#document(this.#known(cid))
  }

  /** A file's name must not replace metadata that another member has just been given, so a follower catches up first. */
  async #metadataOf(
    cid: string,
    { fileName, fileNames, addedAt, metadata }: PinOptions,
  ): Promise<AgreedPin['metadata'] | undefined> {
    const { cell } = this.#init
    if ((fileName ?? fileNames ?? addedAt) !== undefined && metadata === undefined && !cell.isLeader) await cell.read()
    return pinOf(cell.tree, cid)?.metadata
  }

  async remove(path: string, signal: AbortSignal, which: PinRemoval = {}): Promise<PinRemovalDocument> {
    const pin = await this.get(path, signal)
    const [proposer, light] = [this.#proposer(signal), lightClaimantOf(signal)]
    const remaining = await (light === undefined
      ? endClaims(proposer, pin.cid, which)
      : endLightClaim(proposer, light, pin.cid))
    return remaining.length === 0 ? pin : { ...pin, remaining: remaining.map(claimDocumentOf) }
  }

  async update(from: string, to: string, options: PinUpdate, signal: AbortSignal): Promise<PinDocument> {
    const [before, after] = [await this.cidOf(from, signal), await this.cidOf(to, signal)]
    const [proposer, light] = [this.#proposer(signal), lightClaimantOf(signal)]
    await (light === undefined
      ? moveClaim(proposer, before, after, options)
      : copyLightClaim(proposer, light, before, after))
    return this.#document(this.#known(after))
  }

  async get(path: string, signal: AbortSignal): Promise<PinDocument> {
    const [pin, light] = [await this.pin(path, signal), lightClaimantOf(signal)]
    const isForeign = light !== undefined && !storedClaims(this.#init.cell.tree, pin).some(({ by }) => by === light)
    return { ...this.#document(pin), ...(isForeign && { isForeign }) }
  }

  /** Reads the pin after everything that was agreed before the call. @throws {CodedError} E_PIN_UNKNOWN, E_NO_QUORUM */
  async pin(path: string, signal: AbortSignal): Promise<AgreedPin> {
    const cid = await this.cidOf(path, signal)
    await this.#init.cell.read()
    return this.#known(cid)
  }

  async list(filter: PinFilter, page: PinPage): Promise<PinListDocument> {
    const { found, next } = await this.page(filter, page)
    return { pins: found.map((pin) => this.#document(pin)), next }
  }

  async page(filter: PinFilter, page: PinPage): Promise<FoundPins> {
    await this.#init.cell.read()
    const matches = matcher(
      filter,
      filter.allocatedTo === undefined ? undefined : this.#init.mesh.peerIdOf(filter.allocatedTo),
    )
    const [found, cursors] = [[] as AgreedPin[], [] as string[]]
    let looked = 0
    let cursor: string | undefined
    for await (const candidate of this.#candidates(filter, page)) {
      if (found.length === page.limit || looked === MAX_LOOKED_AT) return { found, cursors, next: cursor ?? null }
      looked += 1
      cursor = candidate.cursor
      if (candidate.pin === undefined || !matches(candidate.pin)) continue
      found.push(candidate.pin)
      cursors.push(cursor)
    }
    return { found, cursors, next: null }
  }

  async *export(): AsyncGenerator<PinExportRow> {
    await this.#init.cell.read()
    const { pinsetIndex, cell } = this.#init
    const { tree } = cell
    for await (const { cid } of pinsetIndex.find({ by: 'created' })) {
      const pin = pinOf(tree, cid)
      if (pin !== undefined && !isMemoryPin(pin)) yield exportRowOf(pin, claimsOn(tree, pin))
    }
  }

  async *import(
    lines: AsyncIterable<PinImportLine>,
    rewrite: PinRewrite,
    signal: AbortSignal,
  ): AsyncGenerator<PinImportRow> {
    const { mesh } = this.#init
    const { allocations } = rewrite
    const changes = { ...rewrite, ...(allocations && { allocations: allocations.map((peer) => mesh.peerIdOf(peer)) }) }
    const importer = { ...this.#proposer(signal), now: this.#clock.earliest }
    yield* importIntoCell(importer, lines, changes, signal)
  }

  /** @throws {CodedError} E_CID_INVALID, and what fetching the way to it throws */
  async cidOf(path: string, signal: AbortSignal): Promise<string> {
    return pinCidOf(await this.#init.content.resolve(path, signal))
  }

  /** Every route, API and member changes the pinset through this, so that each is held to the rights of its caller. */
  #proposer(signal: AbortSignal): Proposer {
    const [{ cell, mesh, removals }, caller] = [this.#init, callerOf(signal)]
    return {
      cell,
      self: mesh.self,
      batches: this.#batches,
      mayProlong: mayAccess(caller, 'pin.public', ALL_RESOURCES),
      async vet(changes) {
        requireOwnersRights(caller, changes)
        if (isOfCall(signal)) await removals?.note(changes)
      },
    }
  }

  #document(pin: AgreedPin): PinDocument {
    return documentOf(pin, claimsOn(this.#init.cell.tree, pin), (peerId) => this.#init.mesh.nameOf(peerId))
  }

  #known(cid: string): AgreedPin {
    const pin = pinOf(this.#init.cell.tree, cid)
    if (pin !== undefined) return pin
    throw notPinned(cid)
  }

  /** Goes through the index that leaves the fewest pins to look at. */
  async *#candidates(filter: PinFilter, page: PinPage): AsyncGenerator<Candidate> {
    const { cell, pinsetIndex, mesh } = this.#init
    const index = indexOf(filter, page, (member) => mesh.peerIdOf(member))
    const { tree } = cell
    if (index === undefined) {
      for (const pin of pins(tree, page.after)) yield { pin, cursor: pin.cid }
    } else {
      for await (const { cid, cursor } of pinsetIndex.find(index, page.after)) yield { pin: pinOf(tree, cid), cursor }
    }
  }
}

const lightClaimantOf = (signal: AbortSignal): string | undefined => (callerOf(signal) as LightCaller).claimant

interface FoundPins {
  found: AgreedPin[]
  /** For each pin, the cursor that continues after it. */
  cursors: string[]
  next: string | null
}

interface Candidate {
  pin: AgreedPin | undefined
  cursor: string
}

function indexOf(filter: PinFilter, { order }: PinPage, peerIdOf: (member: string) => string): Index | undefined {
  const { name, metadata, allocatedTo, createdAfter, createdBefore } = filter
  if (order === 'name') return { by: 'name', prefix: name ?? '' }
  if (order === 'created') return createdBetween(createdAfter, createdBefore)
  const [first] = Object.entries(metadata ?? {})
  if (first !== undefined) return { by: 'metadata', key: first[0], value: first[1] }
  if (name !== undefined && name !== '') return { by: 'name', prefix: name }
  if (allocatedTo !== undefined) return { by: 'holder', peerId: peerIdOf(allocatedTo) }
  return createdAfter === undefined && createdBefore === undefined
    ? undefined
    : createdBetween(createdAfter, createdBefore)
}

function createdBetween(after: string | undefined, before: string | undefined): Index {
  return {
    by: 'created',
    ...(after !== undefined && { from: Date.parse(after) }),
    ...(before !== undefined && { to: Date.parse(before) }),
  }
}

function matcher(filter: PinFilter, holder: string | undefined): (pin: AgreedPin) => boolean {
  const matches = matcherOf(filter)
  const withMemory = filter.withMemory ?? filter.metadata?.['kind'] === 'memory'
  return (pin) =>
    matches(pin) && (withMemory || !isMemoryPin(pin)) && (holder === undefined || pin.allocations.includes(holder))
}

function notLocal(): CodedError {
  return new CodedError('E_NOT_IN_ROLE', 'a full node keeps only the pins that its cell has agreed on', {
    hint: 'to store it here, add this node’s name to --allocations',
  })
}
