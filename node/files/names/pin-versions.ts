import { CID } from 'multiformats/cid'
import { askedOf, pinOf } from '../../../consensus/cell-state/index.ts'
import { command, suggest, type Advice } from '../../../protocols/shared/advice.ts'
import { CodedError, codeOf } from '../../../protocols/shared/errors.ts'
import { counted, humanSize } from '../../base/cli/text.ts'
import type { Asker, Caller } from '../../base/http/caller.ts'
import { demand, mayAccess } from '../../base/http/rights.ts'
import { isInline } from '../content/index.ts'
import {
  ClaimEdit,
  described,
  hasNotes,
  namesOfPin,
  namesOn,
  newestOfSet,
  OWNER,
  requireOwnersRights,
  nameWord,
  termsOf,
  versionClaimsOn,
  type Addition,
  type Description,
  type PinRemoval,
  type PinRequest,
  type PinVersions,
  type VersionOutcome,
} from '../pins/index.ts'
import { isOthers, setNameMeant } from './guards.ts'
import { mayRead } from './history.ts'
import { isSetName, nameIn, namesIn, newestOf, versionIn, versionsOf } from './model.ts'
import { usualName } from './spelling.ts'
import type { CellNames } from './cell-names.ts'
import { VERSION_DEADLINES } from './upkeep.ts'
import { authorOf, claimantOf } from './writers.ts'

/** The answer to the removal of a pin lists this many names. */
const MAX_TOLD = 16
/** A search for the names with the largest history gives up after this many names. */
const MAX_WEIGHED = 250_000

const orOutdated = (error: unknown): undefined => {
  if (codeOf(error) !== 'E_MEMBER_OUTDATED') throw error
}

/** A name that the plain `add` leaves as it is. */
class Left extends Error {
  readonly outcome: VersionOutcome

  constructor(outcome: VersionOutcome) {
    super(`${outcome.name} is left as it is`)
    this.outcome = outcome
  }
}

/**
 * Returns what a request may say about a pin besides its terms. All claims share that, so a caller who may not change
 * the pins of others describes only a new one.
 *
 * @throws {CodedError} E_FORBIDDEN
 */
export function descriptionFor(
  { cell }: CellNames,
  caller: Caller,
  cid: string,
  request: PinRequest,
  mayChange: boolean,
): Description | undefined {
  const { name, metadata, priority, allocations } = request
  const given = JSON.parse(JSON.stringify({ name, metadata, priority, allocations })) as Description
  const before = new ClaimEdit(cell.tree).get(cid)
  if (before === undefined) return given
  if (!mayChange) return undefined
  // The notes of other names stay until they are converted.
  if (hasNotes(before.metadata)) delete (given as { metadata?: unknown }).metadata
  requireOwnersRights(caller, [[cid, before, described(before, given, OWNER)]])
  return given
}

export function termsFor(cid: string, { min, max, expires }: PinRequest) {
  return isInline(CID.parse(cid)) ? undefined : termsOf({ mode: 'recursive', min, max, expires: expires ?? undefined })
}

/** What `add`, `pin add` and `pin rm` do to the versions of names. */
export class VersionsOfPins implements PinVersions {
  readonly #names: CellNames

  constructor(names: CellNames) {
    this.#names = names
  }

  async add(
    cid: string,
    added: Addition & { name: string },
    request: PinRequest,
    asker: Asker,
  ): Promise<VersionOutcome | undefined> {
    const { node, cell, versions, migration, upkeep } = this.#names
    const [name, caller] = [usualName(added.name), asker.caller]
    const [claimant, by] = [claimantOf(caller), authorOf(caller, node.membership.self.peerId)]
    const isLabel =
      claimant !== undefined && nameIn(cell.tree, name) === undefined && (await this.#isLabel(name, cid, asker))
    const vet = (): void => {
      const setName = setNameMeant(cell.tree, name)
      if (setName === name || (setName !== undefined && nameIn(cell.tree, name) === undefined)) {
        const number =
          newestOfSet(cell.tree, setName) === cid && request.expires === null
            ? newestOf(cell.tree, setName)?.number
            : undefined
        throw new Left({
          name,
          isNew: false,
          setName,
          ...(number === undefined ? { left: 'set' } : { name: setName, number }),
        })
      }
      if (isLabel || isOthers(cell.tree, name, claimant)) throw new Left({ name, isNew: false, left: 'others' })
    }
    try {
      await migration.convert(name, asker)
      const description = descriptionFor(this.#names, caller, cid, request, claimant === undefined)
      const terms = termsFor(cid, request)
      const hidesSource = !mayRead(caller, 'added', name)
      const outcome = await versions.add({ ...added, name, cid, by, claimant, terms, description, hidesSource, vet })
      await this.#noteDeadline(outcome, terms?.expires)
      // The leader drops what has to wait for the copies of the new version.
      const dropped = await upkeep.settle(name, asker.signal).catch(() => 0)
      const setName = setNameMeant(cell.tree, name)
      return {
        ...outcome,
        ...(dropped > 0 && { dropped }),
        ...(setName !== undefined && newestOfSet(cell.tree, setName) !== cid && { setName }),
      }
    } catch (error) {
      return error instanceof Left ? error.outcome : orOutdated(error)
    }
  }

  async #isLabel(name: string, cid: string, asker: Asker): Promise<boolean> {
    const { pins } = await this.#names.node.operations.pins.list({ name }, { limit: 2, order: 'name' }, asker)
    return pins.some((pin) => pin.name === name && pin.cid !== cid)
  }

  /** If the clock is unconfirmed, the period begins again when the unconfirmed span ends. */
  async #noteDeadline({ name, number }: VersionOutcome, deadline: number | undefined): Promise<void> {
    const { isUnconfirmed, latest, deadlines } = this.#names.node.clock
    if (isUnconfirmed && deadline !== undefined)
      await deadlines.note(VERSION_DEADLINES, {
        key: JSON.stringify([number, name]),
        deadline,
        periodMs: Math.max(1, Math.round(deadline - latest())),
      })
  }

  async drop(cid: string, { name: meant, allClaims }: PinRemoval, asker: Asker) {
    const { cell, versions, migration } = this.#names
    const claimant = claimantOf(asker.caller)
    await migration.convertPin(cid, asker).catch(orOutdated)
    const isAll = allClaims === true && claimant === undefined
    const isMeant = (name: string): boolean => isAll || (!isSetName(cell.tree, name) && name === (meant ?? name))
    const current = isAll
      ? namesOn(cell.tree, cid, 'set').find(({ name }) => newestOfSet(cell.tree, name) === cid)
      : undefined
    if (current !== undefined) throw isNewest(current.name, `${cid} stays pinned, because it`)
    for (const { name } of isAll ? namesOn(cell.tree, cid, 'set') : []) demand(asker.caller, 'name.set', name)
    const claims = versionClaimsOn(cell.tree, cid).filter(
      (one) => isMeant(one.name) && (claimant ?? one.claimant) === one.claimant,
    )
    const told: { name: string; dropped: number; now: string | null }[] = []
    for (const [name, ofName] of Map.groupBy(claims, (one) => one.name)) {
      const left = (): number[] =>
        ofName.map(({ number }) => number).filter((number) => versionIn(cell.tree, name, number)?.cid === cid)
      const dropped = await versions.drop(name, () => (isMeant(name) ? left().map((number) => ({ number })) : []))
      const now = (isSetName(cell.tree, name) ? newestOfSet(cell.tree, name) : newestOf(cell.tree, name)?.cid) ?? null
      if (told.length < MAX_TOLD) told.push({ name, dropped, now })
    }
    return told
  }

  async extend(cid: string, request: PinRequest, asker: Asker): Promise<void> {
    const [{ cell, versions }, caller] = [this.#names, asker.caller]
    const [claimant, lifts] = [claimantOf(caller), request.expires === null]
    if (
      (request.min ?? request.max) === undefined &&
      !(lifts && namesOn(cell.tree, cid).some(({ terms }) => terms.expires))
    )
      return
    const mayChange = ({ name, claimant: author }: { name: string; claimant?: string }): boolean =>
      isSetName(cell.tree, name) ? mayAccess(caller, 'name.set', name) : (claimant ?? author) === author
    for (const [name, claims] of Map.groupBy(versionClaimsOn(cell.tree, cid).filter(mayChange), (one) => one.name))
      await versions.setTerms(
        name,
        claims.map(({ number }) => number),
        (terms) => termsOf({ ...terms, ...askedOf(request, terms), ...(lifts && { expires: undefined }) }),
      )
  }

  async rename(cid: string, given: readonly string[], asker: Asker): Promise<boolean> {
    const { cell, migration } = this.#names
    if (!(await migration.isPossible())) return false
    await cell.read()
    await migration.convertPin(cid, asker)
    const [names, known] = [new Set(given.map(usualName)), new Set(namesOn(cell.tree, cid).map(({ name }) => name))]
    const { min, max } = pinOf(cell.tree, cid)?.asked ?? {}
    const request = JSON.parse(JSON.stringify({ min, max, expires: pinOf(cell.tree, cid)?.expires })) as PinRequest
    // The caller knows only the names that the pin's document shows, and must not drop the others by leaving them out.
    const pin = pinOf(cell.tree, cid)
    const shown = new Set(Object.keys((pin && namesOfPin(cell.tree, pin).added) ?? {}))
    for (const name of names.difference(known)) await this.add(cid, { name }, request, asker)
    for (const name of shown.difference(names)) await this.drop(cid, { name }, asker)
    return true
  }

  *named(start: string, after?: string) {
    const { tree } = this.#names.cell
    const [, from, last] = /^(\d+) (.*)$/s.exec(Buffer.from(after ?? '', 'base64url').toString()) ?? []
    const names = [last === undefined ? [] : [{ name: last }], namesIn(tree, usualName(start), last)]
    for (const { name } of Iterator.from(names).flatMap((some) => some))
      for (const { number, cid } of versionsOf(tree, name, name === last ? Number(from) - 1 : undefined))
        yield { name, number, cid, cursor: Buffer.from(`${number} ${name}`).toString('base64url') }
  }

  expire(now: number): Promise<void> {
    return this.#names.upkeep.expire(now)
  }

  adviseOnRoom(): Advice | undefined {
    const { tree } = this.#names.cell
    const weighed = namesIn(tree)
      .take(MAX_WEIGHED)
      .filter(({ count }) => count > 1)
      .map(({ name, count, bytes }) => ({ name, count: count - 1, bytes: bytes - (newestOf(tree, name)?.bytes ?? 0) }))
    const [largest, ...others] = weighed.toArray().sort((a, b) => b.bytes - a.bytes)
    if (largest === undefined) return undefined
    const size = largest.bytes > 0 ? ` of up to ${humanSize(largest.bytes)}` : ''
    const more = others.length === 0 ? '' : `, and ${counted(others.length, 'other name')} some more`
    return suggest`old versions take room: ${largest.name} has ${counted(largest.count, 'earlier version')}${size}${more}; ${command('du')} shows what each name would free, and ${command('name keep', [nameWord(largest.name), '1'], { if: 'chosen' })} drops them, and keeps only the newest from then on`
  }
}

export function isNewest(name: string, subject: string): CodedError {
  return new CodedError('E_NAME_GUARDED', `${subject} is the newest version of ${name}, on which others rely`, {
    hint: suggest`first go back to an earlier version with ${command('name revert', [name], { if: 'chosen' })}, or remove the name with ${command('name rm', [name], { if: 'chosen' })}`,
  })
}
