import { setTimeout as sleep } from 'node:timers/promises'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { readTar } from '../../../files/content/index.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import type { Caller } from '../../../base/http/caller.ts'
import { ALL_RESOURCES, demand } from '../../../base/http/rights.ts'
import { serve, type Handler } from '../../../base/http/serve.ts'
import type { Disk } from './disk.ts'
import type { Installed } from './engines/installed.ts'
import { Puller } from './pull.ts'
import { quantize } from './quantize.ts'
import { noModel, type Registry } from './registry.ts'
import { factsOf, type Router } from './router.ts'
import * as route from './routes.ts'
import { nameFrom, type AddedModel, type PullProgress } from './schemas.ts'
import type { ModelFile } from './types.ts'

const PROGRESS_MS = 250

interface Parts {
  registry: Registry
  disk: Disk
  installed: Installed
  router: Router
}

export function readingHandlers({ operations }: NodeContext, { registry, router }: Parts): Handler[] {
  const { catalog } = registry
  return [
    serve(route.showModel, async ({ params: { name }, signal, asker }) => {
      const model = await registry.get(name, signal)
      const pin = await (operations.pins.stale?.() ?? operations.pins).get(model.cid, asker).catch(() => undefined)
      return { ...model, keep: catalog.keepOf(name), holders: (pin?.allocations ?? []).map((id) => router.nameOf(id)) }
    }),
    serve(route.showModelHistory, async ({ params: { name }, signal }) => {
      await registry.catchUp()
      const versions = (await catalog.versions(name)).map(async (version) => {
        const isPinned = catalog.isPinned(version.cid)
        // A version that is not pinned may be gone, and nobody should wait for it.
        const manifest = await router.manifest(version.cid, isPinned ? signal : AbortSignal.timeout(1000))
        const { size, quantisation } = factsOf(manifest)
        return {
          ...version,
          isPinned,
          size,
          quantisation,
          revision: manifest?.revision ?? null,
          parent: manifest?.parent ?? null,
        }
      })
      if (versions.length === 0) throw noModel(name)
      return { name, versions: await Promise.all(versions) }
    }),
  ]
}

export function writingHandlers(parts: Parts, onChange: () => void): Handler[] {
  const { registry, disk } = parts
  const puller = new Puller(registry, disk)
  /** Whoever adds a version to a shared model shares the new content. */
  async function requireMayUpdate(caller: Caller, name: string): Promise<void> {
    await registry.catalog.prepare(name)
    if (registry.catalog.sharedWith(name).length > 0) demand(caller, 'share.write', ALL_RESOURCES)
  }
  return [
    serve(route.pullModel, ({ params, caller, signal }) => {
      if (params.endpoint !== undefined && caller.may !== undefined)
        throw new CodedError('E_FORBIDDEN', 'only the owner of the node may choose another hub', {
          hint: 'unset HF_ENDPOINT here; the node uses the HF_ENDPOINT of its own environment',
        })
      return withProgress(async (progress) => {
        await requireMayUpdate(caller, params.name ?? nameFrom(params.source))
        const model = await puller.pull(params, progress, signal)
        return { ...model, resumedBytes: progress.resumedBytes }
      })
    }),
    serve(route.quantizeModel, ({ params, caller, signal }) =>
      withProgress(async (progress) => {
        await requireMayUpdate(caller, params.name ?? params.model)
        progress.file = params.model
        return quantize(parts, params, signal)
      }),
    ),
    serve(route.addModel, async function* ({ params: { task, ...model }, upload, caller, signal }) {
      await requireMayUpdate(caller, model.name)
      yield {
        type: 'model' as const,
        ...(await registry.add({ ...model, files: filesIn(upload), about: { task } }, signal)),
      }
    }),
    serve(route.removeModel, async ({ params: { name } }) => {
      const cid = await registry.catalog.remove(name)
      if (cid === undefined) throw noModel(name)
      onChange()
      return { name, cid }
    }),
  ]
}

async function* filesIn(upload: () => AsyncIterable<Uint8Array>): AsyncIterable<ModelFile> {
  for await (const { type, path, size, content = [] } of readTar(upload())) {
    if (type === 'symlink')
      throw new CodedError('E_MODEL_UNSAFE', `${path} is a link, which could leave the model's directory`)
    if (type === 'file') yield { path, size, content }
  }
}

/** Reports the progress of the work four times a second, once it has begun on a file or waits, and then its result. */
async function* withProgress(
  work: (progress: PullProgress) => Promise<Omit<AddedModel, 'type'>>,
): AsyncIterable<PullProgress | AddedModel> {
  const progress: PullProgress = { type: 'progress', file: '', doneBytes: 0, totalBytes: 0, resumedBytes: 0 }
  const result = work(progress)
  const ended = new AbortController()
  void Promise.allSettled([result]).then(() => ended.abort())
  while (await sleep(PROGRESS_MS, true, { signal: ended.signal }).catch(() => false))
    if (progress.file !== '' || progress.waitMs !== undefined) yield { ...progress }
  yield { type: 'model', ...(await result) }
}
