import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { steadyClock } from '../../../../node/base/host/wall-clock.ts'
import { ownWork } from '../../../../node/base/http/caller.ts'
import { noteChange } from '../../../../node/base/http/call-changes.ts'
import { Handovers } from '../../../../node/files/pins/handovers.ts'
import { LightClientPins } from '../../../../node/files/pins/remote-pins.ts'
import { serveLightClient } from '../../../../node/files/pins/serve-light-clients.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { FAKE_CID as cid } from '../../../helpers/api/fake-operations.ts'
import { codeThrown } from '../../../helpers/content/content-node.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'

const DAY_MS = 86_400_000
const { signal } = new AbortController()
const failing = (code) => () => Promise.reject(new CodedError(code, 'failed'))
const agreeing = async () => ({ cid })
const unheld = async () => [{ cid }, { copies: [] }]
const held = (mode) => async () => [{ cid, mode }, { copies: [{ status: 'pinned' }] }]

describe('the content that a light node asks its cell to pin', () => {
  let store, now, lookAt, handovers, listed
  const start = () =>
    new Handovers({
      store,
      local: { isStored: async () => true, expectListed: (root) => listed.push(root) },
      resolve: async (path) => CID.parse(path),
      clock: steadyClock(() => now),
      guard: { unreadableAt: async () => [], forget() {} },
      lookAt: () => lookAt(),
    })
  const pinsWith = (ask) => new LightClientPins({ own: { update: failing('E_PIN_UNKNOWN') }, ask, handovers })
  const add = (ask, path = cid) => pinsWith(ask).add(path, {}, ownWork(signal))
  const failToAdd = async (code) => expect(await codeThrown(() => add(failing(code)))).to.equal(code)
  const isKept = async (by = handovers) => (await Array.fromAsync(by.awaited())).includes(cid)

  beforeEach(() => {
    ;[store, now, lookAt] = [new MemorySublevel(), 100 * DAY_MS, failing('E_PIN_UNKNOWN')]
    listed = []
    handovers = start()
  })

  it('is kept if the node restarts as soon as it has sent the request', async () => {
    const sent = Promise.withResolvers()
    void add(() => new Promise(() => sent.resolve(isKept(start()))))
    expect(await sent.promise).to.equal(true)
  })

  it('is named to a running sweep before the request is sent', async () => {
    await add(async () => {
      expect(listed).to.deep.equal([cid])
      return { cid }
    })
  })

  it('is kept while the request is under way, even if a holder has an earlier pin of it', async () => {
    lookAt = held('recursive')
    await add(async () => {
      expect(await isKept()).to.equal(true)
      return { cid }
    })
    expect(await isKept()).to.equal(false)
  })

  for (const code of ['E_OUTCOME_UNKNOWN', 'E_TIMEOUT', 'E_STOPPING', 'E_ABORTED'])
    it(`is kept for a day after ${code}, although the cell lists no pin`, async () => {
      await failToAdd(code)
      now += DAY_MS
      expect(await isKept()).to.equal(true)
      now += 1
      expect(await isKept()).to.equal(false)
      expect(await store.has(cid)).to.equal(false)
    })

  it('is kept beyond that day while the cell is silent, or has the pin but no copy', async () => {
    await failToAdd('E_TIMEOUT')
    now += 2 * DAY_MS
    for (lookAt of [failing('E_NO_QUORUM'), unheld]) expect(await isKept()).to.equal(true)
  })

  it('is released within that day once a holder has more than its root', async () => {
    await failToAdd('E_TIMEOUT')
    lookAt = held('direct')
    expect(await isKept()).to.equal(true)
    lookAt = held('recursive')
    expect(await isKept()).to.equal(false)
  })

  it('is released when a repeated request has succeeded and the pin is removed', async () => {
    await failToAdd('E_TIMEOUT')
    await add(agreeing)
    expect(await isKept()).to.equal(false)
  })

  it('is released by a refusal, unless an earlier request is unanswered', async () => {
    lookAt = failing('E_PEER_UNREACHABLE')
    await failToAdd('E_PEER_UNREACHABLE')
    expect(await isKept()).to.equal(false)
    lookAt = failing('E_PIN_UNKNOWN')
    await Promise.all([failToAdd('E_TIMEOUT'), failToAdd('E_FORBIDDEN')])
    expect(await isKept()).to.equal(true)
  })

  it('stays kept if a later request pins only its root, or other content', async () => {
    await failToAdd('E_TIMEOUT')
    await add(async () => ({ cid, mode: 'direct' }))
    await add(async () => ({ cid: 'bafkqaaa' }))
    expect(await isKept()).to.equal(true)
  })

  it('is kept after an error for as long as the cell has the pin', async () => {
    await failToAdd('E_NO_QUORUM')
    lookAt = unheld
    expect(await isKept()).to.equal(true)
    lookAt = failing('E_PIN_UNKNOWN')
    expect(await isKept()).to.equal(false)
  })

  it('can be looked up with the right pin.write, which reads nothing else', async () => {
    const ask = (op, ...args) => serveLightClient({ get: agreeing, status: agreeing }, op, args, signal, ['pin.write'])
    for (const op of ['get', 'status']) expect(await ask(op, cid)).to.deep.equal({ cid })
    for (const request of [
      ['get', '@name'],
      ['get', `${cid}/a`],
      ['status', [cid]],
      ['list', {}, { limit: 1 }],
    ])
      expect(await codeThrown(() => ask(...request))).to.equal('E_FORBIDDEN')
  })

  it('is kept for the target of an unanswered update', async () => {
    await codeThrown(() => pinsWith(failing('E_TIMEOUT')).update('old', cid, { keep: false }, ownWork(signal)))
    expect(await isKept()).to.equal(true)
  })

  it('is kept if only the full node can resolve its path', async () => {
    await add(agreeing, '@name')
    lookAt = unheld
    expect(await isKept()).to.equal(true)
  })

  it('is kept if it is pinned again while two sweeps ask about it', async () => {
    await add(agreeing)
    async function beginSweep() {
      const [asked, answer] = [Promise.withResolvers(), Promise.withResolvers()]
      lookAt = () => (asked.resolve(), answer.promise)
      const result = isKept()
      await asked.promise
      return (reply) => (answer.resolve(reply()), result)
    }
    const endFirst = await beginSweep()
    await add(agreeing)
    const endSecond = await beginSweep()
    expect([await endFirst(failing('E_PIN_UNKNOWN')), await endSecond(unheld)]).to.deep.equal([true, true])
  })

  it('is kept if the cell loses its quorum between two steps of the request', async () => {
    const full = { add: () => (noteChange(), failing('E_NO_QUORUM')()) }
    const ask = (op, args) => serveLightClient(full, op, args, signal)
    expect(await codeThrown(() => add(ask))).to.equal('E_OUTCOME_UNKNOWN')
    expect(await isKept()).to.equal(true)
  })
})
