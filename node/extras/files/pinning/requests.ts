import { randomBytes } from 'node:crypto'
import { MAX_CLAIMS, requestOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import { isCid } from '../../../../protocols/shared/content-path.ts'
import { CodedError, codeOf } from '../../../../protocols/shared/errors.ts'
import type { CellState } from '../../../mesh/cell/index.ts'
import type { Caller } from '../../../base/http/caller.ts'
import {
  ClaimEdit,
  claimOf,
  pinChangesOf,
  pinCidOfText,
  requireOwnersRights,
  withClaim,
  without,
} from '../../../files/pins/index.ts'
import { requests, requestSet, type PinningRequest } from './commands.ts'
import type { GivenPin } from './routes.ts'

/** A request must fit into one value of the agreed state, and its CID into a key. */
const MAX_REQUEST_BYTES = 3800
const MAX_CID_CHARS = 170
const MAX_ORIGINS = 20
/** One of several concurrent changes of a pin wins each round. */
const MAX_ROUNDS = 64

export interface HeldRequest extends PinningRequest {
  holder: string
  id: string
  /** The CID as the pinset spells it. */
  pinCid: string
}

/** No subject of a token begins with `@`. */
export function holderOf({ subject }: Caller): string {
  return subject ?? '@owner'
}

function held(holder: string, id: string, request: PinningRequest): HeldRequest {
  return { ...request, holder, id, pinCid: id.slice(0, id.indexOf('-')) }
}

export function requestsOf(tree: Tree, holder: string): HeldRequest[] {
  const entries = requests.entries(tree, undefined, `${holder}/`)
  return Array.from(entries, ([key, request]) => held(holder, key.slice(holder.length + 1), request))
}

/** @throws {CodedError} E_PIN_UNKNOWN, also for the request of another holder */
export function findRequest(tree: Tree, holder: string, id: string): HeldRequest {
  const request = requests.get(tree, `${holder}/${id}`)
  if (request === undefined) throw new CodedError('E_PIN_UNKNOWN', 'you have no request with this id')
  return held(holder, id, request)
}

/** The operator can end the claim of a request with `pin rm --all-claims`. */
export function isClaimed(tree: Tree, { holder, pinCid }: HeldRequest): boolean {
  return claimOf(new ClaimEdit(tree).get(pinCid), `token:${holder}`) !== undefined
}

/** @throws {CodedError} E_CID_INVALID */
export function requireCid(text: string): string {
  const cid = pinCidOfText(text)
  if (isCid(text) && cid.length <= MAX_CID_CHARS) return cid
  throw new CodedError('E_CID_INVALID', `${JSON.stringify(text)} is not a CID of at most ${MAX_CID_CHARS} characters`)
}

/** Origins are only hints, so those that do not fit are dropped. */
function storedFormOf({ cid, name, origins, meta }: GivenPin): Omit<PinningRequest, 'created'> {
  const request = { cid, name: name ?? null, origins: [] as string[], meta: Object.entries(meta ?? {}) }
  const fits = (): boolean => Buffer.byteLength(JSON.stringify(request)) <= MAX_REQUEST_BYTES
  if (!fits()) throw new CodedError('E_PARAMETER', `name and meta are over the limit of ${MAX_REQUEST_BYTES} bytes`)
  request.origins = [...new Set(origins)].slice(0, MAX_ORIGINS)
  while (!fits()) request.origins.pop()
  return request
}

interface Change {
  caller: Caller
  add?: GivenPin
  /** The id of a request. */
  remove?: string
}

/** Agrees on a change of requests. A holder has one claim on a CID, which ends with its last request. @returns the new id */
export async function changeRequests(cell: CellState, self: string, { caller, add, remove }: Change): Promise<string> {
  const holder = holderOf(caller)
  const cid = add && requireCid(add.cid)
  const id = `${cid}-${randomBytes(8).toString('hex')}`
  const added = add === undefined ? null : { key: `${holder}/${id}`, ...storedFormOf(add) }
  for (let round = 1; ; round++) {
    await cell.read()
    const edit = new ClaimEdit(cell.tree)
    const old = remove === undefined ? undefined : findRequest(cell.tree, holder, remove)
    // The holders of the replaced content probably have most of the new blocks.
    const allocations = (old && edit.source(old.pinCid)?.allocations) ?? [self]
    if (old !== undefined) release(edit, old, old.pinCid === cid)
    if (cid !== undefined) claim(edit, holder, cid, allocations)
    requireOwnersRights(caller, edit.changes)
    const fields = { add: added, remove: old ? `${holder}/${old.id}` : null, pins: pinChangesOf(edit, self) }
    try {
      await cell.submit(requestOf(requestSet, fields))
      return id
    } catch (error) {
      if (codeOf(error) !== 'E_PIN_CHANGED' || round === MAX_ROUNDS) throw error
    }
  }
}

function claim(edit: ClaimEdit, holder: string, cid: string, allocations: readonly string[]): void {
  const before = edit.get(cid)
  const pin = withClaim(before, `token:${holder}`, before === undefined ? { allocations: [...allocations] } : {})
  if (pin.claims.length > MAX_CLAIMS)
    throw new CodedError('E_FEATURE_FULL', `${cid} already has ${MAX_CLAIMS} claims, which is the limit`)
  edit.put(cid, pin)
}

/** A pin that keeps its claim is written too, so that two concurrent removals conflict and the second ends the claim. */
function release(edit: ClaimEdit, { holder, pinCid }: HeldRequest, isWantedAgain: boolean): void {
  const pin = edit.get(pinCid)
  if (pin === undefined) return
  const isLast = !isWantedAgain && requests.keys(edit.tree, `${holder}/${pinCid}-`).drop(1).next().done === true
  edit.put(pinCid, isLast ? without(pin, ({ by }) => by === `token:${holder}`) : pin)
}
