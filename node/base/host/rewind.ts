import { generationOf } from '../../../consensus/cell-state/index.ts'
import { messageOf } from '../../../protocols/shared/errors.ts'
import type { RunningFeature } from './feature.ts'
import type { EarlyContext } from './node-context.ts'
import type { Service } from './service.ts'

const RETRY_MS = 5_000

/** Calls a feature's `onRewind` for each generation of the cell, until one call has succeeded. */
export function createRewindNotice(name: string, feature: RunningFeature<unknown>, node: EarlyContext): Service {
  const { cellState: cell } = node
  let work = Promise.resolve()
  let timer: NodeJS.Timeout | undefined
  let unsubscribe: (() => void) | undefined

  async function notify(): Promise<void> {
    const generation = cell && generationOf(cell.tree)
    if (generation === undefined || unsubscribe === undefined) return
    const store = node.store('told-generations')
    const notified = await store.get(name)
    if (notified !== undefined && Buffer.compare(notified, generation.id) === 0) return
    await feature.onRewind?.(generation)
    await store.put(name, generation.id)
  }

  function attempt(): void {
    clearTimeout(timer)
    work = work.then(notify).catch((error: unknown) => {
      const log = node.log.forComponent('kairos:cell')
      log.warn('a feature could not adapt to the new generation yet', { feature: name, reason: messageOf(error) })
      timer = setTimeout(attempt, RETRY_MS).unref()
    })
  }

  return {
    name: `${name} rewind`,
    async start() {
      // A running node reaches another generation only by installing a snapshot.
      unsubscribe = cell?.subscribe(() => undefined, attempt)
      attempt()
      await work
    },
    async stop() {
      unsubscribe?.()
      unsubscribe = undefined
      await work
      clearTimeout(timer)
    },
  }
}
