import type { RunningFeature } from '../../base/host/feature.ts'
import type { NodeContext } from '../../base/host/node-context.ts'
import { mediaTypeOf } from '../../base/http/media-type.ts'
import { CAR_TYPE, MULTIPART_TYPE, PATH_TYPE, TAR_TYPE, type ParamsOf } from '../../base/http/route.ts'
import { serve, type Call, type Handler } from '../../base/http/serve.ts'
import { addOpenly, type addContent, outsideIpfs, type PinningAddOptions, type PinOptions } from '../pins/index.ts'
import { readHandedFile } from './by-path.ts'
import { HealthService } from './health/service.ts'
import { kuboLayout } from './layout.ts'
import { readMultipart } from './multipart.ts'
import type * as routes from './routes.ts'
import { besideQuota, checkGrowth } from './space.ts'
import { cleanPath, readTar } from './tar/read.ts'
import { writeTar, type TarEntry } from './tar/write.ts'
import type { AddEntry, WalkEntry } from './types.ts'

const DAY_MS = 86_400_000

/** What a node answers about content, and about its block store. */
export function create(node: NodeContext): RunningFeature {
  const { content, repo } = node.operations
  const beside = besideQuota(node.paths)
  const health = node.content.health && new HealthService(node, node.content.health)
  return {
    start: async () => health?.start(),
    stop: async () => health?.stop(),
    serveRoutes: async (route: typeof routes) => [
      await serveAdding(node),
      serve(route.readContent, ({ params: { path, ...range }, signal, isForSending }) =>
        content.cat(path, { ...range, isForSending }, signal),
      ),
      serve(route.getContent, ({ params: { path, car, name }, signal, isForSending }) => {
        if (car) return { type: CAR_TYPE, chunks: content.car(path, signal, { isForSending }) }
        const entries = asTarEntries(content.walk(path, signal, { isForSending }), path, name)
        return { type: TAR_TYPE, chunks: writeTar(entries, { isPrivate: true }) }
      }),
      serve(route.listDirectory, ({ params, signal }) => content.ls(params.path, signal)),
      serve(route.statContent, ({ params: { path, ...options }, signal }) => content.stat(path, signal, options)),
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

async function serveAdding(node: NodeContext): Promise<Handler> {
  const { addContent: route } = await import('../pins/index.ts')
  return serve(route, (call) => {
    const add = () => node.operations.content.add(entriesOf(call), addOptionsOf(node, call), call.signal)
    const { public: isPublic, share, sharedName, with: keepers } = call.params
    const rows = isPublic || share || sharedName || keepers ? addOpenly(node, call, add) : add()
    return call.params.pin === undefined ? withoutPins(rows) : rows
  })
}

/** A program that has not asked about pins finds the root's CID in the last row. */
async function* withoutPins<Row extends object>(rows: AsyncIterable<Row>): AsyncIterable<Row> {
  for await (const row of rows) if (!('pin' in row)) yield row
}

type AddParams = ParamsOf<typeof addContent>

function entriesOf(call: Call<AddParams>): AsyncIterable<AddEntry> {
  if (isOf(call, MULTIPART_TYPE)) return readMultipart(call.upload(), call.header('content-type'))
  return isOf(call, TAR_TYPE)
    ? readTar(call.upload(), call.params.preserveMode || call.params.preserveMtime)
    : oneFile(call)
}

function isOf(call: Call<AddParams>, type: string): boolean {
  return mediaTypeOf(call.header('content-type')) === type
}

async function* oneFile(call: Call<AddParams>): AsyncIterable<AddEntry> {
  yield { path: cleanPath(call.params.name), content: isOf(call, PATH_TYPE) ? readHandedFile(call) : call.upload() }
}

function addOptionsOf(node: NodeContext, call: Call<AddParams>): PinningAddOptions {
  const { name, wrap, pin = true, pinName, wait, waitCopies, waitTimeoutMs, public: isPublic, ...rest } = call.params
  const {
    cidVersion,
    rawLeaves,
    chunker,
    preserveMode,
    preserveMtime,
    share,
    sharedName,
    with: keepers,
    ...given
  } = rest
  const layout = kuboLayout({ cidVersion, rawLeaves, chunker, preserveMode, preserveMtime })
  const watchArchive = async () => (await node.load(outsideIpfs)).watchArchive()
  const archive = {
    car: true as const,
    watchArchive,
    ...((isPublic || share || sharedName || keepers) && { isSelfContained: true as const }),
  }
  // The one file of a request has one of these names if it has none.
  const notesNames = pin && (isOf(call, TAR_TYPE) || isOf(call, MULTIPART_TYPE) || !['file', 'stdin'].includes(name))
  const added = {
    ...(notesNames && { notesNames }),
    wrapWithDirectory: wrap,
    ...(layout && { layout }),
    ...(isOf(call, CAR_TYPE) && archive),
  }
  if (!pin) return added
  const options: PinOptions = {
    ...(pinName !== undefined && { name: pinName }),
    ...given,
    ...(isPublic && { publishes: true, marksPublic: true }),
  }
  if (!wait) return { ...added, pin: options }
  const copies = waitCopies === undefined ? {} : { copies: waitCopies }
  const timeout = waitTimeoutMs === undefined ? {} : { timeoutMs: waitTimeoutMs }
  return { ...added, pin: options, wait: { ...copies, ...timeout } }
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
