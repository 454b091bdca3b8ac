import { expect } from 'chai'
import { getEventListeners } from 'node:events'
import { onSharedAbort } from '../../../../node/base/http/shared-abort.ts'

describe('the listeners of a shared signal', () => {
  it('are one listener to the signal, and none when all have left', () => {
    const { signal } = new AbortController()
    const stops = Array.from({ length: 100 }, () => onSharedAbort(signal, () => undefined))
    expect(getEventListeners(signal, 'abort')).to.have.length(1)
    for (const stop of stops) stop()
    expect(getEventListeners(signal, 'abort')).to.have.length(0)
  })

  it('are called in order, unless they have left, even during the abort', () => {
    const controller = new AbortController()
    const called = []
    const listen = (name, then = () => {}) => onSharedAbort(controller.signal, () => void (called.push(name), then()))
    listen('gone')()
    listen('first', () => stopSecond())
    const stopSecond = listen('second')
    listen('third')
    controller.abort()
    expect(called).to.eql(['first', 'third'])
  })
})
