import { command } from '../../../../../protocols/shared/advice.ts'
import { joinAudiences, type Shared } from '../../../../base/host/audience.ts'
import type { NodeContext } from '../../../../base/host/node-context.ts'
import { isHeldBack } from '../../../../files/pins/index.ts'
import { folderLinks, folderRoles, folders } from './commands.ts'
import { cellOfDevice } from './device-cells.ts'
import { subjectOf } from './records.ts'

/** The home cell does not know the names of its folders, so the rows have their ids, as short as in `folder ls`. */
export function* listSharedFolders(node: NodeContext): Generator<Shared> {
  const { cellState, membership } = node
  const { tree } = cellState!
  for (const [id, { hosts, isRemoved }] of folders.entries(tree)) {
    if (isRemoved) continue
    const devices = Object.values(folderRoles.get(tree, id) ?? {}).flat()
    const label = id.slice(0, 12)
    const row = { name: id, label }
    for (const peerId of new Set(devices)) {
      const cell = cellOfDevice(node, peerId)
      if (cell !== undefined && cell !== membership.self.cell)
        yield { ...row, kind: 'folder', audience: [cell], end: command('folder unshare', [label, peerId]) }
    }
    const audience = joinAudiences(hosts.flatMap(({ host }) => (isHeldBack(tree, subjectOf(id), host) ? [] : host)))
    if (audience.length > 0)
      yield { ...row, kind: 'copy', audience, end: command('folder hosts', [label, '--with', '']) }
  }
  for (const [cid, { folder }] of folderLinks.entries(tree))
    yield { kind: 'link', name: cid, audience: ['public'], end: command('folder unlink', [folder, cid]) }
}
