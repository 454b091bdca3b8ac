/**
 * Node keeps some abort listeners in global tables until their signal aborts. The signals of a killed process never do, so
 * those tables would keep all its memory. Here the process keeps its listeners itself.
 */
import { getEventListeners } from 'node:events'
import { currentTask, type Task } from '../kernel.ts'
import { replace } from '../patch.ts'

const FIRST_SWEEP = 256

const kept = new WeakMap<Task, { signals: Set<AbortSignal>; sweepAt: number }>()

function keepWhileHeard(signal: AbortSignal): void {
  const task = currentTask()
  if (task.isDead) return
  if (!kept.has(task)) {
    kept.set(task, { signals: new Set(), sweepAt: FIRST_SWEEP })
    task.held.set(kept, () => kept.delete(task))
  }
  const own = kept.get(task)!
  if (own.signals.size >= own.sweepAt) {
    for (const one of own.signals)
      if (one.aborted || getEventListeners(one, 'abort').length === 0) own.signals.delete(one)
    own.sweepAt = FIRST_SWEEP + 2 * own.signals.size
  }
  own.signals.add(signal)
}

/** Node does not keep a combined signal for a listener that it takes for weak. */
function keepCombinedSignals(): void {
  const hook = Object.getOwnPropertySymbols(AbortSignal.prototype).find((one) => one.description === 'kNewListener')!
  const onNewListener = Reflect.get(AbortSignal.prototype, hook)
  replace(AbortSignal.prototype, {
    [hook](this: AbortSignal, size: number, type: string, listener: unknown) {
      const [once, capture, passive, weak] = [false, false, false, true]
      onNewListener.call(this, size, type, listener, once, capture, passive, weak)
      if (size === 1) keepWhileHeard(this)
    },
  })
}

function replaceSignalOption(): void {
  const { addEventListener } = EventTarget.prototype
  replace(EventTarget.prototype, {
    addEventListener(this: EventTarget, type: string, listener: () => void, options?: any) {
      const signal: AbortSignal | undefined = options?.signal
      if (signal === undefined) return addEventListener.call(this, type, listener, options)
      if (signal.aborted) return
      signal.addEventListener('abort', () => this.removeEventListener(type, listener, options), { once: true })
      addEventListener.call(this, type, listener, { ...options, signal: undefined })
    },
  })
}

export function tieSignalsToProcesses(): void {
  keepCombinedSignals()
  replaceSignalOption()
}
