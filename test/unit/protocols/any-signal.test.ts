import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { expect } from 'chai'
import { anySignal } from '../../../protocols/shared/any-signal.ts'
import { inFull } from '../../helpers/in-full.ts'
import { eventually } from '../../helpers/processes.ts'

function collected(reference) {
  setFlagsFromString('--expose-gc')
  return eventually('the signal is collected', async () => {
    // A weak reference keeps its target until the end of the turn in which it was used.
    await setImmediate()
    runInNewContext('gc')()
    return reference.deref() === undefined
  })
}

describe('a combined signal without a listener', () => {
  const stopped = new AbortController().signal

  inFull.it('is freed after its timeout, although it was combined again', async () => {
    const inner = new WeakRef(anySignal([stopped, AbortSignal.timeout(1)]))
    const outer = anySignal([stopped, inner.deref()])
    await collected(inner)
    expect(outer.aborted).to.equal(true)
  })

  inFull.it('does not keep a source that had already timed out', async () => {
    const sources = [stopped, AbortSignal.timeout(1)]
    await eventually('the timeout has passed', () => sources[1].aborted)
    expect(anySignal(sources).reason.name).to.equal('TimeoutError')
    await collected(new WeakRef(sources.pop()))
  })

  inFull.it('knows of a timeout that has been collected', async () => {
    const timeout = new WeakRef(AbortSignal.timeout(1))
    const signal = anySignal([stopped, timeout.deref()])
    await collected(timeout)
    expect(signal.reason?.name).to.equal('TimeoutError')
  })
})
