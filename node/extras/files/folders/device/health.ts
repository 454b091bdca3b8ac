/** Findings and metrics leave the device, so they name a folder by its id and name no file. */
import { command, onNodes, phrase, suggest } from '../../../../../protocols/shared/advice.ts'
import { counted } from '../../../../base/cli/text.ts'
import { bad, good, lasting, warning, type Finding } from '../../../../base/host/findings.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import type { Folders } from './folders.ts'
import type { Joined } from './joined.ts'
import { homeTroubleOf, neighboursOf } from './waiting.ts'

const CHECK = 'folders'
const BY_HAND = 'A person must decide about each of these files.'
const STATES = ['syncing', 'in sync', 'incomplete', 'paused', 'failed'] as const

export function checkFolder(node: NodeContext, folder: Joined): Finding {
  const id = folder.record.id.slice(0, 12)
  const { state, skipped, conflicts } = folder.status()
  const look = command('folder status', [id])
  const trouble = homeTroubleOf(node, folder)
  if (trouble !== undefined) return bad(CHECK, `folder ${id} needs a decision: ${trouble.message}`, trouble.remedy)
  const { waitingFor } = folder.row()
  const names = waitingFor?.join(', ')
  const neighbours = names === undefined ? '' : neighboursOf(folder.directStatus()).join(', ')
  if (names !== undefined)
    return warning(
      CHECK,
      `folder ${id} is waiting for ${names}${neighbours && `, and syncs directly with ${neighbours} meanwhile`}`,
      phrase(
        `start ${names}, or check the connection; if a full node is gone for good, its cell must be recovered, as the manual says under Recovery`,
        command('run', [], onNodes(...waitingFor!)),
      ),
    )
  if (state === 'failed') return bad(CHECK, `folder ${id} cannot sync`, suggest`${look} says why`)
  if (state === 'paused')
    return warning(
      CHECK,
      `folder ${id} is paused`,
      suggest`${look} says why; ${command('folder resume', [id], { if: 'chosen' })} continues`,
    )
  const awaited = [...new Set(skipped.flatMap(({ awaits = [] }) => awaits))]
  if (awaited.length > 0)
    return lasting(
      warning(
        CHECK,
        `folder ${id} has files that wait for ${awaited.join(', ')}`,
        suggest`${look} names them; ${command('folder resume', [id], { if: 'chosen' })} syncs them now, which may leave a conflict copy`,
      ),
      'The files sync when the devices meet, or after seven days.',
    )
  if (skipped.length > 0)
    return lasting(
      warning(
        CHECK,
        `folder ${id} skips ${counted(skipped.length, 'file')}`,
        suggest`${look} names each with the reason`,
      ),
      BY_HAND,
    )
  if (conflicts.length > 0)
    return lasting(
      warning(CHECK, `folder ${id} has ${counted(conflicts.length, 'conflict')}`, suggest`${look} names the copies`),
      BY_HAND,
    )
  return good(CHECK, `folder ${id} is ${state}`)
}

export function checkTrash(folder: Joined): Finding[] {
  const id = folder.record.id.slice(0, 12)
  const { unstored } = folder.trashed()
  if (unstored === 0) return []
  const remedy = suggest`${command('folder trash ls', [id])} lists the files; restore or empty them`
  return [
    lasting(
      warning(
        'folder trash',
        `the trash of folder ${id} has ${counted(unstored, 'file')} that no stored version has`,
        remedy,
      ),
      BY_HAND,
    ),
  ]
}

export function measureFolders({ device, joined }: Folders): void {
  const { metrics } = device.node
  const states = metrics.gauge('kairos_folders_joined_entries', 'Folders that this device syncs, by state', ['state'])
  const size = metrics.gauge('kairos_folders_synced_bytes', 'Size of the files in the folders of this device')
  const pending = metrics.gauge('kairos_folders_pending_bytes', 'Size of the files that are yet to be transferred')
  const skipped = metrics.gauge('kairos_folders_skipped_entries', 'Files that cannot be synced')
  const conflicts = metrics.gauge('kairos_folders_conflict_entries', 'Conflict copies in the folders of this device')
  const trash = metrics.gauge('kairos_folders_trash_bytes', 'Size of the files in the trash of the folders')
  const unstored = metrics.gauge('kairos_folders_unstored_entries', 'Files in the trash that no stored version has')
  metrics.beforeScrape(() => {
    const trashed = Array.from(joined, (folder) => folder.trashed())
    trash.set(trashed.reduce((sum, one) => sum + one.bytes, 0))
    unstored.set(trashed.reduce((sum, one) => sum + one.unstored, 0))
    const all = Array.from(joined, (folder) => folder.status())
    for (const state of STATES) states.set({ state }, all.filter((one) => one.state === state).length)
    size.set(all.reduce((sum, one) => sum + one.bytes, 0))
    pending.set(all.reduce((sum, one) => sum + one.pending.bytes, 0))
    skipped.set(all.reduce((sum, one) => sum + one.skipped.length, 0))
    conflicts.set(all.reduce((sum, one) => sum + one.conflicts.length, 0))
  })
}
