// A root that its tenant has released stays for the retention time, and counts until then.
import { pinOf, type Tree } from '../../../../consensus/cell-state/index.ts'
import { elsewhere, suggest } from '../../../../protocols/shared/advice.ts'
import { counted } from '../../../base/cli/text.ts'
import { claimsOn, isoOf } from '../../../files/pins/index.ts'
import { MAX_RELEASED_ROWS, type Released } from './schemas.ts'
import { holdsOf, hostClaimOf } from './tenant-edit.ts'

/** Whether the host still keeps a root. Its operator can end the claim with `pin rm --all-claims`. */
export function isClaimed(tree: Tree, cell: string, { subject, cid }: { subject: string; cid: string }): boolean {
  const pin = pinOf(tree, cid)
  return pin !== undefined && claimsOn(tree, pin).some(({ by }) => by === hostClaimOf(cell, subject))
}

/** The host and its tenant both show this, so they see the same copies. @returns undefined if nothing is released */
export function releasedOf(tree: Tree, cell: string): Released | undefined {
  const all = holdsOf(tree, cell)
    .filter((hold) => hold.endsAt !== null && isClaimed(tree, cell, hold))
    .toArray()
    .sort((a, b) => a.endsAt! - b.endsAt!)
  if (all.length === 0) return undefined
  const first = all
    .slice(0, MAX_RELEASED_ROWS)
    .map(({ subject, cid, endsAt }) => ({ subject, cid, until: isoOf(endsAt!) }))
  return { count: all.length, until: isoOf(all.at(-1)!.endsAt!), first }
}

export function withReleased(tree: Tree, cell: string): { released?: Released } {
  const released = releasedOf(tree, cell)
  return released === undefined ? {} : { released }
}

/** Continues the sentence that says that a copy does not fit. */
export function roomTakenText(host: string, cell: string, released: Released | undefined): string {
  if (released === undefined) return ''
  const what = `${counted(released.count, 'released version')} ${released.count === 1 ? 'takes' : 'take'}`
  return suggest`; ${what} room there until ${released.until}, and the operator of ${host} can free it with ${elsewhere('host free', [cell], { on: 'cells' })}`
    .text
}
