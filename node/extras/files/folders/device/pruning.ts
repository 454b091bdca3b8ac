/** What the owner of a full node can do about the history of the cell's folders. */
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { serve, type Handler } from '../../../../base/http/serve.ts'
import type { Retention } from '../home/commands.ts'
import type { Pruning } from '../home/pruning.ts'
import { isIdOf, type Folders } from './folders.ts'
import { keepFolder, pruneFolder } from './history-routes.ts'

const inMs = (seconds: number | undefined): number | undefined => seconds && Math.round(seconds * 1000)

export const inSeconds = ({ keepMs, thinAfterMs }: Retention) => ({
  keepSeconds: keepMs / 1000,
  thinAfterSeconds: thinAfterMs / 1000,
})

/** A full node that only stores a folder cannot read its name, so the id finds it too. */
async function atHome(
  folders: Folders,
  given: string,
  signal: AbortSignal,
): Promise<{ name: string; id: string; pruning: Pruning }> {
  const { node, home } = folders.device
  const { pruning } = home
  const ids = pruning?.ids().filter((id) => isIdOf({ id }, given)) ?? []
  if (pruning !== undefined && ids.length === 1 && folders.local(given) === undefined)
    return { name: ids[0]!.slice(0, 12), id: ids[0]!, pruning }
  const { name, id, vault } = await folders.find(given, signal)
  const { cell } = vault.address
  if (pruning !== undefined && cell === node.membership.self.cell) return { name, id, pruning }
  throw new CodedError(
    'E_FOLDER_DENIED',
    `only a full node of the home cell ${cell} can shorten the history of ${name}`,
    {
      hint: `run the command on such a node, and name the folder by its id ${id.slice(0, 12)}`,
    },
  )
}

export function pruningHandlers(folders: Folders): Handler[] {
  return [
    serve(keepFolder, async ({ params, signal }) => {
      const { pruning, ...named } = await atHome(folders, params.name, signal)
      const wanted = { keepMs: inMs(params.keepSeconds), thinAfterMs: inMs(params.thinAfterSeconds) }
      return { ...named, ...inSeconds(await pruning.keep(named.id, wanted)) }
    }),
    serve(pruneFolder, async ({ params, signal }) => {
      const { pruning, ...named } = await atHome(folders, params.name, signal)
      const { since, freedBytes } = await pruning.prune(named.id, inMs(params.keepSeconds), signal)
      return { ...named, since: since === undefined ? null : new Date(since).toISOString(), freedBytes }
    }),
  ]
}
