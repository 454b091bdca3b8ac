import { anySignal } from '../../../../protocols/shared/any-signal.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import type { RunningFeature } from '../../../base/host/feature.ts'
import type { NodeContext } from '../../../base/host/node-context.ts'
import { serve, type Call } from '../../../base/http/serve.ts'
import type { ParamsOf } from '../../../base/http/route.ts'
import type { SearchConfig } from './config.ts'
import { find } from './find.ts'
import { checkIndex, describeIndex, measureIndex } from './health.ts'
import { deleteSearchIndex, findContent, showSearchIndex, type IndexDocument, type SearchDocument } from './routes.ts'
import { eraseIndex, SearchIndex } from './search-index.ts'

/** The key that says that this node has an index. */
const USED = 'used'

export function create(node: NodeContext, config: SearchConfig): RunningFeature {
  const store = node.store('search')
  const changing = new Semaphore(1)
  let index: SearchIndex | undefined
  const describe = (): IndexDocument => describeIndex(index, config.max_passages)
  const opened = async (): Promise<IndexDocument> => index?.open().then(describe) ?? describe()
  measureIndex(node.metrics, describe)
  const seconds = node.metrics.histogram({
    name: 'kairos_search_query_seconds',
    help: 'Time to answer a search, including the wait for the index and the model',
    buckets: [0.01, 0.025, 0.05, 0.1, 0.25, 1, 5],
  })
  const use = async (): Promise<SearchIndex> => {
    if (index === undefined) await store.put(USED, new Uint8Array())
    node.api.stopping.throwIfAborted()
    return (index ??= new SearchIndex(node, config))
  }
  async function answer({ params, caller, signal }: Call<ParamsOf<typeof findContent>>): Promise<SearchDocument> {
    for (const end = seconds.startTimer(); ;) {
      const current = await changing.run(use, signal)
      try {
        const found = await find(current, { params, caller, signal: anySignal([signal, current.stopped]) })
        end()
        return found
      } catch (error) {
        // A search that meets the deletion of the index begins the next one.
        if (signal.aborted || !current.stopped.aborted) throw error
      }
    }
  }
  const close = async (): Promise<void> => {
    await index?.stop()
    index = undefined
  }
  const erase = async (): Promise<{ freedBytes: number }> => {
    await close()
    const freedBytes = await eraseIndex(node)
    await store.del(USED)
    return { freedBytes }
  }
  return {
    start: async () => void ((await store.has(USED)) && (index = new SearchIndex(node, config))),
    stop: () => changing.run(close),
    handlers: [
      serve(findContent, answer),
      serve(showSearchIndex, opened),
      serve(deleteSearchIndex, () => changing.run(erase)),
    ],
    checks: async () => checkIndex(await opened()),
  }
}
