import { isDeepStrictEqual } from 'node:util'
import { askedOf, EVERYWHERE, strongestTerms, type Claim, type Terms } from '../../../../consensus/cell-state/index.ts'
import { CodedError, codeOf, messageOf } from '../../../../protocols/shared/errors.ts'
import {
  claimantOf,
  claimOf,
  described,
  impliedClaim,
  OWNER,
  VERSIONS,
  termsOf,
  withTerms,
  type ClaimedPin,
} from '../claims/claims.ts'
import { timeOf } from '../documents.ts'
import type { PinExportRow, PinImportRow, PinRefusedRow, PinRewrite } from '../schemas.ts'

/** What an import has to say about one line. */
export type ImportNote = Extract<PinImportRow, { line: number }>

export interface ImportedLine {
  line: number
  /** As pins are named. */
  cid: string
  row: PinExportRow
}

interface ImportContext {
  now: number
  rewrite?: PinRewrite
  /** Tells whether this name may claim the pin. If it may not, the owner gets its claim. */
  follow(name: string): boolean
  /** Who gets the claim of versions that are not there yet. */
  standIn?: string
}

/**
 * Applies one line of an import to the pin that is there. What the line says replaces what the pin has, except that no
 * claim ends sooner and no recursive claim becomes direct.
 *
 * @returns the same pin if the line has expired
 * @throws {CodedError} E_INVALID_INPUT
 */
export function withImportedLine(
  before: ClaimedPin | undefined,
  { line, cid, row }: ImportedLine,
  { now, rewrite = {}, follow, standIn = OWNER }: ImportContext,
): { pin: ClaimedPin | undefined; note: ImportNote | undefined } {
  const all = claimsIn(cid, row, rewrite)
  const live = all.filter(({ expires = Infinity }) => expires > now)
  if (live.length === 0) {
    const stays = before === undefined ? '' : '; the existing pin is unchanged'
    const message = `it expired at ${timeOf(strongestTerms(all).expires!)}${stays}`
    return { pin: before, note: { type: 'skipped', line, cid, message } }
  }
  const { created, owner: _owner, names: _names, ...description } = row
  const allocations = rewrite.allocations ?? row.allocations
  const given = {
    ...description,
    ...(allocations && { allocations }),
    ...(created && { created: Date.parse(created) }),
  }
  let pin = described(before, given, OWNER)
  const claimants = Map.groupBy(live, ({ by }) => {
    const { kind, id } = claimantOf(by)
    // The names of an export come after its pins, and then take this claim over.
    if (by === VERSIONS) return claimOf(before, by) === undefined ? standIn : by
    return kind === 'name' && !follow(id!) ? OWNER : by
  })
  for (const [by, claims] of claimants) pin = withTerms(pin, by, extended(claimOf(before, by), strongestTerms(claims)))
  const changes = before === undefined ? [] : differences(before, pin, strongestTerms(live))
  return { pin, note: changes.length === 0 ? undefined : { type: 'replaced', line, cid, message: changes.join('; ') } }
}

function claimsIn(cid: string, row: PinExportRow, rewrite: PinRewrite): Claim[] {
  const termsIn = (given: Pick<PinExportRow, 'mode' | 'expires' | 'replicationMin' | 'replicationMax'>): Terms => {
    const { replicationMin: min, replicationMax: max, expires, mode = 'recursive' } = { ...given, ...rewrite }
    if (min !== undefined && max !== undefined && max !== EVERYWHERE && (min === EVERYWHERE || min > max))
      throw new CodedError(
        'E_INVALID_INPUT',
        `it would have at least ${min} and at most ${max} copies: give both --rmin and --rmax`,
      )
    return termsOf({ mode, min, max, expires: typeof expires === 'string' ? Date.parse(expires) : undefined })
  }
  const claims = [...(row.owner ?? []), ...(row.names ?? [])]
  if (claims.length === 0) return [impliedClaim(cid, row.metadata ?? {}, termsIn(row))]
  return claims.map((claim) => ({
    ...termsIn(claim),
    by: claim.id === undefined ? claim.kind : `${claim.kind}:${claim.id}`,
  }))
}

function extended(own: Terms | undefined, given: Terms): Terms {
  return own === undefined ? given : termsOf({ ...strongestTerms([own, given]), ...askedOf(given, own) })
}

/** Says what an import changed of a pin, and where it kept more than the line asked for. */
function differences(before: ClaimedPin, after: ClaimedPin, asked: Terms): string[] {
  const [was, is] = [factsOf(before), factsOf(after)]
  const changed = (Object.keys(was) as (keyof typeof was)[])
    .filter((key) => !isDeepStrictEqual(was[key], is[key]))
    .map((key) => `${key} ${JSON.stringify(was[key])} is now ${JSON.stringify(is[key])}`)
  const terms = strongestTerms(after.claims)
  if (asked.expires !== undefined && asked.expires !== terms.expires)
    changed.push(`it keeps its expiry (${is.expiry}), which is later than the line's (${timeOf(asked.expires)})`)
  if (asked.mode !== terms.mode) changed.push('it stays recursive')
  return changed
}

function factsOf({ name, metadata, origins, priority, claims }: ClaimedPin) {
  const { mode, min = 'default', max = 'default', expires } = strongestTerms(claims)
  const expiry = expires === undefined ? 'never' : timeOf(expires)
  const claimants = claims.map(({ by }) => by).sort()
  return { name, metadata: { ...metadata }, origins, priority, mode, rmin: min, rmax: max, expiry, claims: claimants }
}

export function refusedRow(line: number, cid: string, error: unknown): PinRefusedRow {
  return { type: 'refused', line, cid, code: codeOf(error), message: messageOf(error) }
}

/** Counts the outcomes of the lines of an import. */
export class ImportTotals {
  imported = 0
  readonly #noted = { refused: 0, skipped: 0, replaced: 0 }

  count(lines: number, notes: readonly ImportNote[]): void {
    for (const { type } of notes) this.#noted[type] += 1
    this.imported += lines - notes.filter(({ type }) => type !== 'replaced').length
  }

  end(): PinImportRow {
    const { refused, skipped, replaced } = this.#noted
    return {
      type: 'end',
      imported: this.imported,
      refused,
      ...(skipped > 0 && { skipped }),
      ...(replaced > 0 && { replaced }),
    }
  }
}
