import { expect } from 'chai'
import { MAX_REQUEST_BYTES } from '../../../../protocols/query/constants.ts'
import { frameCodec, requestCodec } from '../../../../protocols/query/codec.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { Semaphore } from '../../../../protocols/shared/semaphore.ts'
import { ownWork } from '../../../../node/base/http/caller.ts'
import type { PinningAddOptions } from '../../../../node/app/start/operations.ts'
import { createMetrics } from '../../../../node/base/telemetry/metrics.ts'
import { pinningContent } from '../../../../node/files/pins/add/add-pinned.ts'
import { answerPins } from '../../../../node/files/pins/answers.ts'
import { create } from '../../../../node/files/pins/handlers.ts'
import * as routes from '../../../../node/files/pins/routes.ts'
import { rawBlock } from '../../../helpers/content/pin-fixtures.ts'
import { collect } from '../../../helpers/collect.ts'
import { FAKE_CID, fakeOperations } from '../../../helpers/api/fake-operations.ts'
import { fakePins, pinDocument, statusDocument } from '../../../helpers/content/fake-pins.ts'

const { signal } = new AbortController()
const codeOf = (work: Promise<unknown>) =>
  work.then(
    () => 'done',
    (error: { code: string }) => error.code,
  )

describe('the query for pins', () => {
  const operations = fakeOperations()
  const ask = (params: Record<string, string | number | boolean | null>) =>
    collect(answerPins({ pins: { operations: operations.pins } })(params, { signal }))
  beforeEach(() => operations.calls.splice(0))

  it('answers with what this node alone observes, a pin per row, and says where more are', async () => {
    expect(await ask({})).to.deep.equal([statusDocument(), { next: 'two' }])
    expect(await ask({ after: 'two', limit: 5 })).to.deep.equal([statusDocument()])
    expect(operations.calls).to.deep.equal([
      'pins.statuses {} {"limit":100,"local":true}',
      'pins.statuses {} {"limit":5,"local":true,"after":"two"}',
    ])
  })

  it('answers for one pin', async () => {
    expect(await ask({ cid: FAKE_CID })).to.deep.equal([statusDocument()])
    expect(operations.calls).to.deep.equal([`pins.status "${FAKE_CID}" {"local":true}`])
  })

  it('never resolves a path for a peer, nor asks for more than a page', async () => {
    for (const cid of [`${FAKE_CID}/docs`, `/ipfs/${FAKE_CID}/docs`, 'nonsense', 7, true, null])
      expect(await codeOf(ask({ cid })), String(cid)).to.equal('E_CID_INVALID')
    for (const limit of [0, -1, 1001, 1.5, 'many', null, true])
      expect(await codeOf(ask({ limit })), String(limit)).to.equal('E_PARAMETER')
    expect(operations.calls).to.deep.equal([])
  })

  it('fits the frames of the protocol', () => {
    const params = { cid: FAKE_CID, after: 'x'.repeat(256), limit: 1000 }
    expect(requestCodec.encode({ what: 'pins', params }).length).to.be.lessThan(MAX_REQUEST_BYTES)
    const row = statusDocument()
    expect(frameCodec.decode(frameCodec.encode({ type: 'row', row: row as never }))).to.deep.equal({ type: 'row', row })
  })
})

describe('a list of pins with sizes', () => {
  it('asks the holders about the page that its caller sees', async () => {
    const caller = { name: 'app', right: 'read', may: () => false }
    const [pin, seen] = [pinDocument(), statusDocument()]
    const operations = {
      list: async () => ({ pins: [pin], next: null }),
      // The owner's page is filled by a pin of a feature, which this caller does not see.
      statuses: async (_filter, _page, asker) => ({
        statuses: asker.caller === caller ? [{ ...seen, copies: [{ ...seen.copies[0], bytes: 42 }] }] : [],
        next: null,
      }),
    }
    const node = { pins: { operations }, metrics: createMetrics(), content: { local: { get: async () => undefined } } }
    const { answer } = (await create(node).serveRoutes(routes)).find(({ route }) => route === routes.listPins)
    const { pins } = await answer({
      params: { limit: 1, sizes: true },
      signal,
      asker: { caller, signal, stale: false },
    })
    expect(pins.map(({ bytes }) => bytes)).to.deep.equal([42])
  })
})

describe('adding and pinning in one step', () => {
  const add = async (options: Partial<PinningAddOptions>, files = ['a', 'b'], more: object = {}) => {
    const calls: string[] = []
    const { content } = fakeOperations()
    const plain = {
      ...content,
      local: { hold: () => ({ add: async () => undefined, release: () => calls.push('release') }) },
      async *add() {
        for (const path of files) yield { path, cid: path.startsWith('bafk') ? path : `bafk${path}`, size: 1 }
      },
    }
    const held = statusDocument({ pinned: 2 })
    const pins = {
      operations: { ...fakePins(calls), status: async () => held },
      placement: () => ['self'],
      deferred: { requireNoneOf() {}, keep: (cid: string) => calls.push(`keep ${cid}`) },
      ...more,
    }
    const parts = {
      content: plain,
      pins,
      membership: { self: { peerId: 'self' } },
      log: { forComponent: () => undefined },
      refusals: { ofThisNode: () => [] },
    }
    const given = (async function* () {})()
    const rows: object[] = await collect(
      pinningContent(parts as never).add(given, { wrapWithDirectory: false, ...options }, ownWork(signal)),
    )
    return { keys: rows.map((row) => Object.keys(row)[0]), calls }
  }

  const added = (name: string, options: object) =>
    `pins.add "bafk${name}" ${JSON.stringify({ mode: 'recursive', expiresInSeconds: 'never', ...options })}`
  const PLACED = { added: {}, allocations: ['self'] }

  it('pins the root, after its row', async () => {
    const tree = ['docs/a', 'docs/b', 'docs']
    expect(await add({ pin: { name: 'n' } }, tree)).to.deep.equal({
      keys: ['path', 'path', 'path', 'pin'],
      calls: [added('docs', { name: 'n', ...PLACED }), 'release'],
    })
    const wrapped = await add({ pin: {}, wrapWithDirectory: true }, ['a', 'b', ''])
    expect(wrapped.calls).to.deep.equal([added('', PLACED), 'release'])
  })

  it('of several paths pins each, once', async () => {
    expect(await add({ pin: {} }, ['a', 'b', 'b', 'docs/x', 'docs'])).to.deep.equal({
      keys: ['path', 'path', 'path', 'path', 'path', 'pin', 'pin', 'pin'],
      calls: [...['a', 'b', 'docs'].map((name) => added(name, PLACED)), 'release'],
    })
  })

  it('on a full node proposes its files together, and keeps only those for later that the cell did not take', async () => {
    const files = ['a', 'b', 'c'].map((text) => `${rawBlock(text).cid}`)
    const [all, proposed] = [Promise.withResolvers<void>(), [] as string[]]
    const commit = async (cid: string) => {
      if (proposed.push(cid) === files.length) all.resolve()
      await all.promise
      if (cid === files[1]) throw new CodedError('E_NO_QUORUM', 'away')
      return pinDocument({ cid, allocations: ['self'] })
    }
    const { keys, calls } = await add({ pin: {}, commit }, files, { bulkAdds: new Semaphore(3) })
    expect(keys.slice(3)).to.deep.equal(['pending', 'pin', 'pin'])
    expect(calls).to.deep.equal([`keep ${files[1]}`, 'release'])
  })

  it('tells how the copies come where it waits, after all is agreed on', async () => {
    expect(await add({ pin: {}, wait: { copies: 2 } })).to.deep.equal({
      keys: ['path', 'path', 'status', 'status'],
      calls: [added('a', PLACED), added('b', PLACED), 'release'],
    })
  })

  it('pins nothing unless told, nor when nothing was added', async () => {
    expect((await add({})).calls).to.deep.equal([])
    expect((await add({ pin: {} }, [])).calls).to.deep.equal(['release'])
  })
})
