/** Decides whether a folder has room for one more access list. Room for taking all access away is always kept free. */
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { fullNodesOf } from '../../../mesh/membership/index.ts'
import { MAX_LISTS, roleOf, type Member, type Version } from '../format/index.ts'
import { namesOf } from '../home/releases.ts'
import type { FolderAddress } from '../home/types.ts'
import type { Device } from './vault.ts'

/** Releases before 0.5.0 refuse a longer chain. */
const RELEASED_LISTS = 256
/** The remaining 5 MiB of a chain hold the lists that demote and remove 64 nodes. */
const GRANT_BYTES = 11 * 1_048_576
/** A head has room for 64 more counters than this. */
const GRANT_WRITERS = 448
/** How often access can be taken from a node of each role. */
const STEPS = { owner: 3, writer: 2, reader: 1, none: 0 }

export interface NextList {
  members: readonly Member[]
  /** Access is taken away even if older nodes cannot read the result. */
  force?: boolean | undefined
}

/** @returns warnings about the nodes that may be unable to read the list */
export async function requireRoom(
  { node, home }: Device,
  address: FolderAddress,
  { access, counters }: Version,
  { members, force = false }: NextList,
  signal: AbortSignal,
): Promise<string[]> {
  const granted = members.filter(({ peerId, role }) => STEPS[role] > STEPS[roleOf(access, peerId) ?? 'none'])
  const isGrant = granted.length > 0
  const reserve = isGrant ? members.reduce((sum, { role }) => sum + STEPS[role], -STEPS.owner) : 0
  const needed = access.lists.length + 1 + reserve
  if (needed <= RELEASED_LISTS) return []
  const bytes = access.lists.reduce((sum, { body }) => sum + body.length, 0)
  if (isGrant && (needed > MAX_LISTS || bytes > GRANT_BYTES || Object.keys(counters).length > GRANT_WRITERS))
    throw new CodedError('E_FOLDER_LIMIT', "the folder's access has changed so often that it can only be taken away", {
      hint: 'run "kairos folder rm", then "kairos folder add" with another --name, and share the new folder',
    })

  const isPast = access.lists.length > RELEASED_LISTS
  const nodesOf = (cell: string): string[] => fullNodesOf(node, cell).map(String)
  const devices = (isPast ? granted : members)
    .filter(({ peerId, mark }) => mark === undefined && !access.keys.some((key) => key.peerId === peerId))
    .map(({ peerId }) => peerId)
  const cells = isPast ? [] : [address.cell, ...((await home.head(address, signal))?.hosts ?? [])]
  const stays = (peerId: string): boolean => roleOf(access, peerId) === undefined || devices.includes(peerId)
  const readers = [...new Set([...devices, ...cells.flatMap(nodesOf).filter(stays)])]
  await home.releases.contact(readers, signal)
  const doubtful = readers.filter((peerId) => home.releases.of(peerId) !== 'current')
  // A node that never answers must not keep an owner from shutting out another.
  const waited = isGrant && !isPast ? doubtful : home.releases.older(readers)
  const reason = `releases before 0.5.0 read at most ${RELEASED_LISTS} access lists`
  if (waited.length > 0 && (isGrant || !force)) {
    const names = namesOf(node, waited)
    const other = isGrant ? 'access can still be taken away' : 'with --force, older devices stop syncing until then'
    throw new CodedError('E_MEMBER_OUTDATED', `this change must wait for ${names}, because ${reason}`, {
      hint: `upgrade and start ${names}; ${other}; if one is gone for good, unshare the folder from it, or have its cell remove it`,
    })
  }
  return doubtful.length === 0 ? [] : [`Make sure that you upgrade ${namesOf(node, doubtful)}, because ${reason}.`]
}
