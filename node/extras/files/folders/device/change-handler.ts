import { demand } from '../../../../base/http/rights.ts'
import { serve, type Handler } from '../../../../base/http/serve.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { readVersion } from '../format/index.ts'
import { findChanges, type History } from './changes.ts'
import type { Folders } from './folders.ts'
import { pathInFolder } from './paths.ts'
import { timeOf } from './recovery.ts'
import { listFolderChanges } from './routes.ts'
import { orFromStore, type StoredFolder } from './without-quorum.ts'

export function changeHandlers(folders: Folders): Handler[] {
  const { node, home } = folders.device
  const nameOf = (peerId: string): string | null => node.membership.member(peerId)?.name ?? null
  return [
    serve(listFolderChanges, ({ params, caller, signal }) => {
      const until = timeOf(params.at, node.clock.now())
      if (params.at !== undefined && until === undefined)
        throw new CodedError('E_INVALID_INPUT', 'a search cannot start from a version id', {
          hint: 'give --at an age such as 3d, or a date',
        })
      async function search({ name, id, head, get, reader, history: page }: StoredFolder) {
        demand(caller, 'folder.read', name)
        const history: History = { reader, tree: head.tree, page, open: (cid) => readVersion(get, cid, id), nameOf }
        const path = await pathInFolder(folders.local(id)?.record.directory, params.path ?? '')
        return { name, id, ...(await findChanges(history, { path, deleted: params.deleted === true, until }, signal)) }
      }
      async function fromHome() {
        const { name, id, vault } = await folders.find(params.name, signal)
        const { version: head } = await vault.open(signal)
        const history = (upTo?: number) =>
          home.history(vault.address, signal, { withThinned: true, ...(upTo !== undefined && { until: upTo }) })
        return search({ name, id, head, get: vault.get(signal), reader: vault, history })
      }
      return orFromStore(folders, params.name, fromHome, search)
    }),
  ]
}
