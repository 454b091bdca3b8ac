import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import type { Asker } from '../../base/http/caller.ts'
import { CAR_TYPE, TAR_TYPE } from '../../base/http/route.ts'
import { serve } from '../../base/http/serve.ts'
import { HealthService } from './health/service.ts'
import type * as routes from './routes.ts'
import { besideQuota, checkGrowth } from './space.ts'
import { writeTar, type TarEntry } from './tar/write.ts'
import type { WalkEntry } from './types.ts'

const DAY_MS = 86_400_000

const trees = () => import('./tree-handlers.ts')

/** What a node answers about content, and about its block store. */
export function create(node: NodeContext): RunningFeature {
  const { content, repo } = node.operations
  const beside = besideQuota(node.paths)
  const health = node.content.health && new HealthService(node, node.content.health)
  const versionAt = async (path: string, at: string | undefined, asker: Asker): Promise<string> =>
    at === undefined ? path : node.content.resolveName(path, asker, at)
  return {
    start: async () => health?.start(),
    stop: async () => health?.stop(),
    serveRoutes: (route: typeof routes) => [
      serve(route.readContent, async ({ params: { path, at, ...range }, asker, isForSending }) =>
        content.cat(await versionAt(path, at, asker), { ...range, isForSending }, asker),
      ),
      serve(route.getContent, async (call) => {
        const { params, asker, isForSending } = call
        const { path: asked, at, car, name, cids = false } = params
        const path = await versionAt(asked, at, asker)
        if (car) return { type: CAR_TYPE, chunks: content.car(path, asker, { isForSending }) }
        const all = asTarEntries(content.walk(path, asker, { isForSending }), asked, name)
        const entries =
          params.into === undefined ? all : (await import('./placed-files.ts')).placeLargeFiles(all, params, call)
        return { type: TAR_TYPE, chunks: writeTar(entries, { isPrivate: true, hasCids: cids }) }
      }),
      serve(route.listDirectory, async (call) => {
        const path = await versionAt(call.params.path, call.params.at, call.asker)
        return call.params.recursive
          ? (await trees()).listRecursively(node.content, path, call)
          : content.ls(path, call.asker)
      }),
      serve(route.diffContent, async (call) => (await trees()).diff(node.content, call)),
      serve(route.listTree, async (call) => (await trees()).listTree(node.content, call)),
      serve(route.getFiles, async (call) => (await trees()).getFiles(node.content, call)),
      serve(route.statContent, async ({ params: { path, at, ...options }, asker }) =>
        content.stat(await versionAt(path, at, asker), asker, options),
      ),
      serve(route.showRepo, async () => ({
        ...(await repo.stat()),
        ...(await health?.stat()),
        roomBytes: (await node.content.space()).freeBytes,
        beside: await beside(),
      })),
      serve(route.collectGarbage, ({ signal }) => repo.gc(signal)),
      serve(route.verifyRepo, ({ params: { repair, clear }, signal }) => {
        if (clear) node.content.health?.damage.clear()
        const rows = repo.verify({ repair }, signal)
        return health?.explain(rows, signal) ?? rows
      }),
    ],
    tasks: [
      { name: 'built roots', everyMs: DAY_MS, delayMs: DAY_MS / 24, run: (signal) => node.content.built.sweep(signal) },
    ],
    checks: async () => [...((await health?.check()) ?? []), ...(await checkGrowth(node))],
  }
}

/** Names start with the root's own, as in kubo: the last part of what was asked for. */
async function* asTarEntries(
  entries: AsyncIterable<WalkEntry>,
  asked: string,
  given?: string,
): AsyncIterable<TarEntry> {
  const name =
    given ??
    asked
      .replace(/^@/, '')
      .split('/')
      .findLast((part) => part !== '') ??
    asked
  let root: string | undefined
  for await (const entry of entries) {
    root ??= entry.path
    const below = entry.path.slice(root.length).replace(/^\//, '')
    yield { ...entry, path: below === '' ? name : `${name}/${below}` }
  }
}
