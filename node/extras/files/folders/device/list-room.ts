/** Decides whether a folder has room for one more access list. Room for taking all access away is always kept free. */
import { kairos } from '../../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { MAX_LISTS, roleOf, type Member, type Version } from '../format/index.ts'

/** The remaining 5 MiB of a chain hold the lists that demote and remove 64 nodes. */
const GRANT_BYTES = 11 * 1_048_576
/** A head has room for 64 more counters than this. */
const GRANT_WRITERS = 448
/** How often access can be taken from a node of each role. */
const STEPS = { owner: 3, writer: 2, reader: 1, none: 0 }

export function requireRoom({ access, counters }: Version, members: readonly Member[]): void {
  if (members.every(({ peerId, role }) => STEPS[role] <= STEPS[roleOf(access, peerId) ?? 'none'])) return
  const needed = access.lists.length + 1 + members.reduce((sum, { role }) => sum + STEPS[role], -STEPS.owner)
  const bytes = access.lists.reduce((sum, { body }) => sum + body.length, 0)
  if (needed > MAX_LISTS || bytes > GRANT_BYTES || Object.keys(counters).length > GRANT_WRITERS)
    throw new CodedError(
      'E_FOLDER_LIMIT',
      "the folder's access list has reached its limit of changes, so access can only be removed now",
      {
        hint: `run ${kairos('folder rm', '"')}, then ${kairos('folder add', '"')} with another --name, and share the new folder`,
      },
    )
}
