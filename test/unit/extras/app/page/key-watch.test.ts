import { mock } from 'node:test'
import { expect } from 'chai'
import { watchKeys } from '../../../../../node/extras/app/page/browser/rooms/state/key-watch.ts'
import { UNSEEN_MS } from '../../../../../node/extras/app/page/browser/seen.ts'

describe('the page’s watch of keys', () => {
  const tab = Object.assign(new EventTarget(), { visibilityState: 'visible' })
  let requests: { url: string; signal: AbortSignal }[]
  let room: AbortController
  let onRevision: (revision: number) => void
  const nextRevision = () => new Promise<number>((resolve) => (onRevision = resolve))
  const watch = () => watchKeys('YQ', room.signal, (rows) => rows.forEach(({ revision }) => onRevision(revision)))
  const open = () => requests.filter(({ signal }) => !signal.aborted).length
  function become(visibilityState: string, forMs = 0): void {
    Object.assign(tab, { visibilityState }).dispatchEvent(new Event('visibilitychange'))
    mock.timers.tick(forMs)
  }

  beforeEach(() => {
    requests = []
    room = new AbortController()
    tab.visibilityState = 'visible'
    Reflect.set(globalThis, 'document', tab)
    mock.timers.enable({ apis: ['setTimeout'] })
    // The first watch gets revision 1, the second gets revision 2, and each stays open.
    mock.method(globalThis, 'fetch', async (url: string, { signal }: { signal: AbortSignal }) => {
      const line = `${JSON.stringify({ type: 'put', revision: requests.push({ url, signal }) })}\n`
      return { ok: true, body: new ReadableStream({ start: (body) => body.enqueue(Buffer.from(line)) }) }
    })
  })
  afterEach(() => {
    room.abort()
    mock.reset()
    Reflect.deleteProperty(globalThis, 'document')
  })

  it('pauses in a hidden tab, and resumes after the last revision that it has seen', async () => {
    watch()
    expect(await nextRevision()).to.equal(1)
    become('hidden', UNSEEN_MS - 1)
    become('visible', UNSEEN_MS)
    expect([requests.length, open()], 'a short absence changes nothing').to.deep.equal([1, 1])
    become('hidden', UNSEEN_MS)
    expect(open()).to.equal(0)
    become('visible')
    expect(await nextRevision()).to.equal(2)
    expect(requests[1]!.url).to.include('prefix=YQ&from=2')
  })

  it('pauses in a tab that was never shown, and does not resume once its room is left', async () => {
    become('hidden')
    watch()
    await nextRevision()
    mock.timers.tick(UNSEEN_MS)
    expect(open()).to.equal(0)
    room.abort()
    become('visible')
    expect(requests).to.have.length(1)
  })
})
