import { CID } from 'multiformats/cid'
import { isMemoryPin, pinOf, storedClaims, type AgreedPin } from '../../../consensus/cell-state/index.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { steadyClock, type WallClock } from '../../base/host/wall-clock.ts'
import { NODE, type Asker } from '../../base/http/caller.ts'
import { ALL_RESOURCES, mayAccess } from '../../base/http/rights.ts'
import { addClaim, endClaims, moveClaim, notPinned } from './claims/agreed-claims.ts'
import { editClaims, type Proposer } from './claims/claim-writer.ts'
import { asStored, claimAs, copyLightClaim, endLightClaim, type LightCaller } from './claims/light-claims.ts'
import { PinBatches } from './claims/pin-batches.ts'
import { requireOwnersRights, type ChangeValidator } from './claims/owners.ts'
import { claimedIn, isHiddenBy, kindsClosedTo, reservedFor } from './claims/readers.ts'
import type { Removals } from './claims/removals.ts'
import { importIntoCell } from './import/agreed-import.ts'
import { ClaimEdit } from './claims/claim-edit.ts'
import { claimsOn } from './claims/claims-on.ts'
import { byAdding, claimOf, OWNER, withoutShortening } from './claims/claims.ts'
import { besideVersions, asShown, namesOn } from './claims/version-claims.ts'
import type { PinVersions } from './optional.ts'
import { findPins, type FoundPins } from './pin-search.ts'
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
import type { PinsetIndex } from './pinset-index.ts'
import { claimDocumentOf, documentOf, exportRowOf, pinRequestOf, pinCidOf } from './documents.ts'
import type { PinCell, PinContent, PinMesh } from './ports.ts'
import { beginPeriod } from './claims/timed-claims.ts'
import { askedMetadata, asNoted, withoutOneName } from './marks/file-name.ts'

export interface AgreedInit {
  cell: PinCell
  content: PinContent
  mesh: PinMesh
  pinsetIndex: PinsetIndex
  removals?: Removals | undefined
  versions?: (() => Promise<PinVersions>) | undefined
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

  async add(path: string, given: PinOptions, asker: Asker): Promise<PinDocument> {
    const { cell, mesh } = this.#init
    if (given.local === true) throw notLocal()
    const cid = await this.cidOf(path, asker)
    await this.#requireReadable(cid, asker, given.added !== undefined)
    const period = beginPeriod(this.#clock)
    const requestOf = (options: PinOptions) => pinRequestOf(options, period.start, (member) => mesh.peerIdOf(member))
    const { added, fileNames, follows, publishes = false, marksPublic, keepRecursive = false } = given
    // The copies and the lifted expiry that a person asks for also apply to the versions with this content.
    const reachesVersions = added === undefined && follows === undefined && asker.caller !== NODE
    const concernsVersions = (added?.name ?? fileNames) !== undefined || reachesVersions
    const versions = concernsVersions ? await this.#init.versions?.() : undefined
    const version =
      added?.name === undefined
        ? undefined
        : await versions?.add(cid, { ...added, name: added.name }, requestOf(given), asker)
    if (version !== undefined && version.left === undefined) return { ...this.#document(this.#known(cid)), version }
    const options = version === undefined ? asNoted(given, this.#clock.now()) : { ...given }
    if (fileNames !== undefined && (await versions?.rename(cid, fileNames, asker))) delete options.fileNames
    const request = requestOf({
      ...options,
      ...askedMetadata(options, await this.#metadataOf(cid, options), this.#clock.now()),
    })
    const markKey = marksPublic === true ? (follows === undefined ? cid : `@${follows}`) : undefined
    const proposer = { ...this.#proposer(asker), mayWiden: publishes, markKey, keepRecursive }
    const by = lightClaimantOf(asker) ?? (version?.left === 'set' ? byAdding(version.setName!) : undefined)
    if (added !== undefined && typeof request.expires === 'number') await cell.read()
    const own =
      added && (by === undefined ? new ClaimEdit(cell.tree).get(cid) : asStored(new ClaimEdit(cell.tree), cid))
    const asked = withoutShortening(request, claimOf(own, by ?? OWNER))
    const isFirst = reachesVersions && claimOf(new ClaimEdit(cell.tree).get(cid), OWNER) === undefined
    const claim = isFirst ? besideVersions(cell.tree, cid, asked) : asked
    await (by === undefined ? addClaim(proposer, cid, claim, follows) : claimAs(proposer, by, cid, claim))
    if (reachesVersions) await versions?.extend(cid, asked, asker)
    await period.note(cid, asked.expires)
    return { ...this.#document(this.#known(cid)), ...(version && { version }) }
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

  async remove(path: string, asker: Asker, which: PinRemoval = {}): Promise<PinRemovalDocument> {
    const { cell } = this.#init
    const pin = await this.get(path, asker)
    const { cid } = pin
    const [proposer, light] = [this.#proposer(asker), lightClaimantOf(asker)]
    const dropsVersions = which.dropsVersions === true && which.claim === undefined
    // No version goes unless the other claims may end too.
    if (dropsVersions && which.allClaims && !light)
      requireOwnersRights(asker.caller, [[cid, new ClaimEdit(cell.tree).get(cid), undefined]])
    const versions = (dropsVersions && (await (await this.#init.versions?.())?.drop(cid, which, asker))) || []
    const stored = (edit = new ClaimEdit(cell.tree)) => asStored(edit, cid)
    const isShared =
      which.name !== undefined &&
      !which.allClaims &&
      versions.length > 0 &&
      !namesOn(cell.tree, cid, 'added').next().done
    const isDone = isShared || (versions.length > 0 && (stored() === undefined || (light && !claimOf(stored(), light))))
    if (!which.allClaims && withoutOneName(stored(), which.name) !== undefined && (!light || claimOf(stored(), light)))
      await editClaims(proposer, (edit) => edit.put(cid, withoutOneName(stored(edit), which.name) ?? stored(edit)))
    else if (!isDone)
      await (light === undefined ? endClaims(proposer, cid, which) : endLightClaim(proposer, light, cid))
    const left = pinOf(cell.tree, cid)
    const remaining = left && asShown(cell.tree, cid, claimsOn(cell.tree, left)).map(claimDocumentOf)
    return { ...pin, ...(remaining && { remaining }), ...(versions.length > 0 && { versions }) }
  }

  async update(from: string, to: string, options: PinUpdate, asker: Asker): Promise<PinDocument> {
    const [before, after] = [await this.cidOf(from, asker), await this.cidOf(to, asker)]
    await this.#requireReadable(after, asker)
    const [proposer, light] = [this.#proposer(asker), lightClaimantOf(asker)]
    await (light === undefined
      ? moveClaim(proposer, before, after, options)
      : copyLightClaim(proposer, light, before, after))
    return this.#document(this.#known(after))
  }

  async get(path: string, asker: Asker): Promise<PinDocument> {
    const [pin, light] = [await this.pin(path, asker), lightClaimantOf(asker)]
    const { tree } = this.#init.cell
    const isForeign =
      light !== undefined &&
      !storedClaims(tree, pin).some(({ by }) => by === light) &&
      !namesOn(tree, pin.cid).some(({ claimant }) => claimant === light)
    return { ...this.#document(pin), ...(isForeign && { isForeign }) }
  }

  /** Reads the pin after everything that was agreed before the call. @throws {CodedError} E_PIN_UNKNOWN, E_NO_QUORUM */
  async pin(path: string, asker: Asker): Promise<AgreedPin> {
    const cid = await this.cidOf(path, asker)
    await this.#init.cell.read()
    return this.#known(cid)
  }

  async list(filter: PinFilter, page: PinPage): Promise<PinListDocument> {
    const { found, next } = await this.page(filter, page)
    return { pins: found.map((pin) => this.#document(pin)), next }
  }

  async page(filter: PinFilter, page: PinPage): Promise<FoundPins> {
    await this.#init.cell.read()
    return findPins(this.#init, filter, page)
  }

  async *export(asker: Asker): AsyncGenerator<PinExportRow> {
    const closed = kindsClosedTo(asker.caller)
    await this.#init.cell.read()
    const { pinsetIndex, cell } = this.#init
    const { tree } = cell
    for await (const { cid } of pinsetIndex.find({ by: 'created' })) {
      const pin = pinOf(tree, cid)
      if (pin === undefined || isMemoryPin(pin)) continue
      if (closed.length === 0 || !isHiddenBy(closed, reservedFor(claimedIn(tree, pin))))
        yield exportRowOf(pin, claimsOn(tree, pin))
    }
  }

  async *import(lines: AsyncIterable<PinImportLine>, rewrite: PinRewrite, asker: Asker): AsyncGenerator<PinImportRow> {
    const { mesh } = this.#init
    const { allocations } = rewrite
    const changes = { ...rewrite, ...(allocations && { allocations: allocations.map((peer) => mesh.peerIdOf(peer)) }) }
    const proposer = this.#proposer(asker)
    const vet: ChangeValidator = async (changed) => {
      for (const [cid] of changed) await this.#requireReadable(cid, asker)
      await proposer.vet!(changed)
    }
    const importer = { ...proposer, vet, now: this.#clock.earliest }
    yield* importIntoCell(importer, lines, changes, asker.signal)
  }

  /** @throws {CodedError} E_CID_INVALID, and what fetching the way to it throws */
  async cidOf(path: string, asker: Asker): Promise<string> {
    return pinCidOf(await this.#init.content.resolve(path, asker))
  }

  /** A pin would make the data of a feature ordinary content, which its caller could then read. */
  async #requireReadable(cid: string, asker: Asker, isWhole = false): Promise<void> {
    await this.#init.content.guardOf?.(asker)?.requireBelow(CID.parse(cid), { isWhole }, asker.signal)
  }

  /** Every route, API and member changes the pinset through this, so that each is held to the rights of its caller. */
  #proposer(asker: Asker): Proposer {
    const [{ cell, mesh, removals }, caller] = [this.#init, asker.caller]
    return {
      cell,
      self: mesh.self,
      batches: this.#batches,
      mayProlong: mayAccess(caller, 'pin.public', ALL_RESOURCES),
      async vet(changes) {
        requireOwnersRights(caller, changes)
        if (asker.caller !== NODE) await removals?.note(changes)
      },
    }
  }

  #document(pin: AgreedPin): PinDocument {
    return documentOf(this.#init.cell.tree, pin, (peerId) => this.#init.mesh.nameOf(peerId))
  }

  #known(cid: string): AgreedPin {
    const pin = pinOf(this.#init.cell.tree, cid)
    if (pin !== undefined) return pin
    throw notPinned(cid)
  }
}

const lightClaimantOf = (asker: Asker): string | undefined => (asker.caller as LightCaller).claimant

function notLocal(): CodedError {
  return new CodedError('E_NOT_IN_ROLE', 'a full node keeps only the pins that its cell has agreed on', {
    hint: 'to store it here, add this node’s name to --allocations',
  })
}
