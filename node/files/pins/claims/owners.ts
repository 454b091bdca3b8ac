// Which features own a pin, and which right it takes to end or weaken what they hold (docs/features/pins.md, "Who may end a claim").
import { isDeepStrictEqual } from 'node:util'
import { MEMORY_PIN_NAME, strongestTerms, type Terms } from '../../../../consensus/cell-state/index.ts'
import { elsewhere, kairos, suggest, type Advice } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { ALL_RESOURCES, mayAccess } from '../../../base/http/rights.ts'
import { ALSO_KEPT_FOR, EPOCH_PIN_NAME, isEpochPin, KEPT_FOR } from '../marks/marks.ts'
import { claimantOf, glyphClaimOf, OWNER, PRIVATE_GLYPH, VERSIONS, type ClaimedPin } from './claims.ts'

export type ClaimChange = readonly [cid: string, before: ClaimedPin | undefined, after: ClaimedPin | undefined]

/** Checks changes of pins before they are made. @throws {CodedError} E_FORBIDDEN */
export type ChangeValidator = (changes: readonly ClaimChange[]) => void | Promise<void>

interface Owner {
  what: string
  /** Without an action, only the node's owner may end the claim. */
  action?: string
  resource?: string
  /** The feature's own way to give the content up. */
  instead: string | Advice
  /** What is lost when the pin is removed behind the feature's back. Absent if that is the usual way. */
  cost?: string
}

const OF_GLYPH: Owner = { what: 'a glyph', action: 'glyph.write', instead: `${kairos('glyph update')} replaces it` }

const OWNERS: Readonly<Record<string, (id: string) => Owner>> = {
  readings(id) {
    const [signal] = id.split('/') as [string]
    return {
      what: `kept readings of ${signal}`,
      action: 'readings.forget',
      resource: signal,
      instead: suggest`${elsewhere('signal forget')} on a full node removes them`,
      cost: 'exports, charts and proofs that need these blocks fail',
    }
  },
  folder: (id) => ({
    what: `the history or a link of the folder ${id}`,
    instead: `${kairos('folder prune')} releases old versions`,
    cost: 'the versions and links that need these blocks cannot be read',
  }),
  host: (id) => ({
    what: `the hosted copy of the cell ${id.split('/')[0]}`,
    action: 'host.write',
    instead: `${kairos('host free')} frees what that cell has released, and ${kairos('host rm')} ends the hosting`,
    cost: 'that cell has lost its copy here',
  }),
  model: (id) => ({
    what: `a version of the model ${id}`,
    action: 'model.write',
    resource: id,
    instead: `${kairos('model rm')} removes the model`,
    cost: 'that version can no longer be loaded',
  }),
  token: (id) => ({
    what: `content that ${id} has requested`,
    instead: 'its holder removes the request through the Pinning Service API',
    cost: 'the requests have failed',
  }),
  job: () => ({
    what: 'the input, result or log of a job',
    instead: 'it expires after seven days',
    cost: 'the job cannot read its input, or its result cannot be fetched',
  }),
  update: () => ({
    what: 'a release or its root of trust',
    instead: 'it expires with the release',
    cost: 'nodes that have not installed the release cannot fetch it',
  }),
  epochs: () => ({
    what: 'epochs of the chain',
    instead: 'the cell unpins them when they are old',
    cost: 'these epochs can no longer be read by their CID',
  }),
  memory: () => ({ what: 'memory of the cell’s nodes', instead: `${kairos('memory keep')} says how long it stays` }),
  practice: () => ({ what: 'a kept session of practice', instead: 'the Practice room forgets it' }),
  glyph: () => OF_GLYPH,
  [PRIVATE_GLYPH]: () => OF_GLYPH,
}

/** @param by - as in a claim. The claims of a kind that a later release has added are the node owner's alone. */
export function ownerOf(by: string): Owner {
  const { kind, id = '' } = claimantOf(by)
  if (Object.hasOwn(OWNERS, kind)) return OWNERS[kind]!(id)
  return { what: `content of the feature ${kind}`, instead: 'that feature releases it' }
}

/**
 * Returns the claims that features have on a pin. Epochs and models use the owner's claim, and are
 * recognised by the pin's name and metadata. The other claims of the owner and of followed names need only `pin.write`.
 */
export function featureClaims(pin: ClaimedPin | undefined): Map<string, Terms> {
  const found = new Map<string, Terms>()
  for (const { by, ...terms } of pin?.claims ?? []) {
    const [{ kind, id }, { name, metadata }] = [claimantOf(by), pin!]
    // The name still counts after somebody has pinned the epochs too, or they could be removed in two steps.
    if (by === OWNER && EPOCH_PIN_NAME.test(name)) found.set('epochs', terms)
    if (by === OWNER && MEMORY_PIN_NAME.test(name)) found.set('memory', terms)
    for (const key of [KEPT_FOR, ALSO_KEPT_FOR])
      if (by === OWNER && key in metadata) found.set(`model:${metadata[key]}`, terms)
    if (kind === 'name' && metadata['type'] === 'model') found.set(`model:${id}`, terms)
    if (by !== OWNER && by !== VERSIONS && kind !== 'name') found.set(by, terms)
  }
  return found
}

/** @throws {CodedError} E_FORBIDDEN if a change ends a feature's claim, or keeps less, fewer copies, or for a shorter time */
export function requireOwnersRights(caller: Caller, changes: readonly ClaimChange[]): void {
  if (caller.may === undefined) return
  for (const change of changes) requireRightToShare(caller, change)
  // The claim of a name moves on to the next version, so it does not make up for a claim that keeps this one.
  const lasting = changes.map(([cid, before, after]): ClaimChange => [cid, withoutNames(before), withoutNames(after)])
  for (const [cid, before, after] of [...changes, ...lasting]) {
    const left = featureClaims(after)
    const keepsFewerVersions = versionsKeptBy(after) < versionsKeptBy(before)
    for (const [by, terms] of featureClaims(before))
      if (!covers(left.get(by), terms) || (keepsFewerVersions && by.startsWith('model:'))) requireRight(caller, cid, by)
  }
}

/** A name and metadata are enough to make a pin a glyph or epochs, which the whole mesh may read. */
function requireRightToShare(caller: Caller, [cid, before, after]: ClaimChange): void {
  const isNewGlyph = glyphClaimOf(after) !== undefined && glyphClaimOf(after)?.by !== glyphClaimOf(before)?.by
  const action = isEpochPin(after) && !isEpochPin(before) ? 'share.write' : isNewGlyph ? 'glyph.write' : undefined
  if (action === undefined || mayAccess(caller, action, ALL_RESOURCES)) return
  throw new CodedError(
    'E_FORBIDDEN',
    `this name and metadata would make ${cid} ${isNewGlyph ? 'a glyph' : 'epochs, which the mesh may read'}`,
    {
      hint: `choose another name or other metadata, or give ${caller.name} the right ${action}`,
    },
  )
}

function withoutNames(pin: ClaimedPin | undefined): ClaimedPin | undefined {
  return pin && { ...pin, claims: pin.claims.filter(({ by }) => claimantOf(by).kind !== 'name') }
}

/** The metadata of a model's pin says how many earlier versions stay pinned when the next one is added. */
function versionsKeptBy(pin: ClaimedPin | undefined): number {
  return Number(pin?.metadata['keep']) || 0
}

function covers(is: Terms | undefined, was: Terms): boolean {
  return is !== undefined && isDeepStrictEqual(strongestTerms([is, was]), strongestTerms([is]))
}

function requireRight(caller: Caller, cid: string, by: string): void {
  const { what, action, resource = ALL_RESOURCES, instead } = ownerOf(by)
  if (action !== undefined && mayAccess(caller, action, resource)) return
  if (caller.subject !== undefined && by === `token:${caller.subject}`) return
  const who = action === undefined ? 'the owner of a full node' : `a caller of a full node with the right ${action}`
  throw new CodedError('E_FORBIDDEN', `${cid} holds ${what}, which ${caller.name} cannot remove or take over`, {
    hint: suggest`${instead}; only ${who} can end or weaken this claim`,
  })
}
