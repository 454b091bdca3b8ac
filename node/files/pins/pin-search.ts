// Finds one page of the agreed pins that match a filter, through the index that leaves the fewest pins to look at.
import {
  isMemoryPin,
  pinOf,
  pins,
  storedClaims,
  type AgreedPin,
  type Tree,
} from '../../../consensus/cell-state/index.ts'
import { claimantOf, GLYPH, OWNER, VERSIONS } from './claims/claims.ts'
import { claimsOn } from './claims/claims-on.ts'
import { claimedIn, isHiddenBy, reservedFor } from './claims/readers.ts'
import { namesOn } from './claims/version-claims.ts'
import { isEpochPin, KEPT_FOR } from './marks/marks.ts'
import { matcherOf } from './own-pin.ts'
import type { AgreedInit } from './pinset.ts'
import type { Index } from './pinset-index.ts'
import type { PinFilter, PinPage } from './routes.ts'

/** Pins that are looked at for one page: a filter that matches nothing must not go through a million at once. */
const MAX_LOOKED_AT = 20_000
/** The versions of names come after the labels, and their cursors begin with a character that no other has. */
const OF_VERSIONS = '.'

export async function findPins(init: AgreedInit, filter: PinFilter, page: PinPage): Promise<FoundPins> {
  const matches = matcher(init, filter)
  const [found, cursors] = [[] as AgreedPin[], [] as string[]]
  let looked = 0
  let cursor: string | undefined
  for await (const candidate of candidates(init, filter, page)) {
    if (found.length === page.limit || looked === MAX_LOOKED_AT) return { found, cursors, next: cursor ?? null }
    looked += 1
    cursor = candidate.cursor
    if (candidate.pin === undefined || !matches(candidate.pin)) continue
    found.push(candidate.pin)
    cursors.push(cursor)
  }
  return { found, cursors, next: null }
}

async function* candidates(init: AgreedInit, filter: PinFilter, page: PinPage): AsyncGenerator<Candidate> {
  const { cell, pinsetIndex, mesh } = init
  const index = indexOf(filter, page, (member) => mesh.peerIdOf(member))
  const { tree } = cell
  const afterVersion = page.after?.startsWith(OF_VERSIONS) ? page.after.slice(1) : undefined
  if (index === undefined) for (const pin of pins(tree, page.after)) yield { pin, cursor: pin.cid }
  else if (afterVersion === undefined)
    for await (const { cid, cursor } of pinsetIndex.find(index, page.after)) yield { pin: pinOf(tree, cid), cursor }
  if (index?.by !== 'name' || index.prefix === '' || !filter.withNames) return
  for (const { name, number, cid, cursor } of (await init.versions?.())?.named(index.prefix, afterVersion) ?? []) {
    // Each pin comes once, with the first of its names that matches.
    const [pin, first] = [pinOf(tree, cid), firstNamed(tree, cid, index.prefix)]
    const isFirst = first?.name === name && first.number === number && pin?.name.startsWith(index.prefix) === false
    yield { pin: isFirst ? pin : undefined, cursor: OF_VERSIONS + cursor }
  }
}

const firstNamed = (tree: Tree, cid: string, start: string) =>
  namesOn(tree, cid).find(({ name }) => name.startsWith(start.normalize()))

function matcher({ cell, mesh }: AgreedInit, { name, ...filter }: PinFilter): (pin: AgreedPin) => boolean {
  const [matches, isLabelled] = [
    matcherOf(filter),
    matcherOf(name === undefined ? {} : { name, ...(filter.withNames && { withNames: true }) }),
  ]
  const holder = filter.allocatedTo === undefined ? undefined : mesh.peerIdOf(filter.allocatedTo)
  const withMemory = filter.withMemory ?? filter.metadata?.['kind'] === 'memory'
  return (pin) =>
    matches(pin) &&
    (isLabelled(pin) || (filter.withNames === true && firstNamed(cell.tree, pin.cid, name!) !== undefined)) &&
    (withMemory || !isMemoryPin(pin)) &&
    (filter.features !== false || !isOfFeatures(cell.tree, pin)) &&
    (filter.closed === undefined || !isHiddenBy(filter.closed, reservedFor(claimedIn(cell.tree, pin)))) &&
    (holder === undefined || pin.allocations.includes(holder))
}

/** The plain copies that a cell keeps for another are there to be read, so they are no pins of a feature. */
function isOfFeatures(tree: Tree, pin: AgreedPin): boolean {
  const isOfModel = pin.metadata['type'] === 'model'
  // A light node with `pin.own` keeps its glyphs with a claim that stands for the owner's.
  const stored = pin.metadata['type'] === GLYPH ? storedClaims(tree, pin) : []
  const isOfGlyphs = stored.length > 0 && stored.every(({ by }) => by !== OWNER)
  return !claimsOn(tree, pin).some(({ by }) => {
    const { kind, id = '' } = claimantOf(by)
    if (by === OWNER) return !isOfGlyphs && !isEpochPin(pin) && !(KEPT_FOR in pin.metadata)
    return (
      by === VERSIONS || kind === 'token' || (kind === 'name' && !isOfModel) || (kind === 'host' && !id.includes('/'))
    )
  })
}

export interface FoundPins {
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
  if (filter.metadataKey !== undefined) return { by: 'metadata', key: filter.metadataKey }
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
