import { joinAudiences, type Shared } from '../../../base/host/audience.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { folderLinks, folderRoles, folders } from './commands.ts'

/** The home cell does not know the names of its folders, so the rows have their ids. */
export function* listSharedFolders({ cellState, membership }: NodeContext): Generator<Shared> {
  const { tree } = cellState!
  for (const [id, { hosts, isRemoved }] of folders.entries(tree)) {
    if (isRemoved) continue
    const devices = Object.values(folderRoles.get(tree, id) ?? {}).flatMap((peers) =>
      peers.map((one) => membership.recall(one)),
    )
    const others = devices.flatMap((one) => (one === undefined || one.cell === membership.self.cell ? [] : [one.cell]))
    if (others.length > 0)
      yield { kind: 'folder', name: id, audience: joinAudiences(others), end: `kairos folder unshare ${id} NODE` }
    const audience = joinAudiences(hosts.map(({ host }) => host))
    if (hosts.length > 0) yield { kind: 'copy', name: id, audience, end: `kairos folder hosts ${id} --with ""` }
  }
  for (const [cid, { folder }] of folderLinks.entries(tree))
    yield { kind: 'link', name: cid, audience: ['public'], end: `kairos folder unlink ${folder} ${cid}` }
}
