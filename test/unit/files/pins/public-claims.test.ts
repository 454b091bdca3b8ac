import { expect } from 'chai'
import { CID } from 'multiformats/cid'
import { Draft } from '../../../../consensus/cell-state/draft.ts'
import { requestOf } from '../../../../consensus/cell-state/index.ts'
import { steadyClock } from '../../../../node/base/host/wall-clock.ts'
import { ownWork } from '../../../../node/base/http/caller.ts'
import { COMMANDS } from '../../../../node/files/pins/commands.ts'
import { publicSet, publicTerms, publicTermsSet } from '../../../../node/files/pins/marks/mark-commands.ts'
import { AgreedPins } from '../../../../node/files/pins/pinset.ts'
import { publicRootOf } from '../../../../node/files/pins/marks/public-marks.ts'
import { serveLightClient } from '../../../../node/files/pins/serve-light-clients.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { peer } from '../../consensus/cell-state/cell.ts'
import { cellOf, cidOf, pin } from '../../consensus/cell-state/pins.ts'
import { inFull } from '../../../helpers/in-full.ts'

const { signal } = new AbortController()
const cid = cidOf(1)
const [NOW, HOUR_MS] = [1000, 3_600_000]

describe('a public claim', () => {
  let replica, pins

  function submit(request, time = NOW) {
    const command = COMMANDS.find(({ type }) => type === request.type)
    if (command === undefined) return replica.run(request)
    const draft = Object.assign(new Draft(replica.tree, 1, time), { room: 128 })
    expect(command.apply(draft, request)).to.include({ ok: true })
    replica.state = { ...replica.state, tree: draft.tree }
  }

  const claim = (options) => pins.add(cid, { ...options, publishes: true, marksPublic: true }, ownWork(signal))
  const mark = () => submit(requestOf(publicSet, { key: cid, mark: { isForeign: false } }))
  /** This is what a node proposes for a token while it knows of no mark. */
  const extend = () => pin(replica, 1, { mode: 'recursive', expires: null })
  const modeAt = (time) => publicRootOf(replica.tree, cid, time)?.mode

  beforeEach(() => {
    replica = cellOf('A')
    const cell = {
      get tree() {
        return replica.tree
      },
      read: async () => undefined,
      submit: async (request) => submit(request),
    }
    const mesh = { self: peer('A'), peerIdOf: (name) => name, nameOf: (peerId) => peerId }
    const content = { resolve: async (path) => CID.parse(path) }
    pins = new AgreedPins({ cell, mesh, content, pinsetIndex: {}, clock: steadyClock(() => NOW) })
  })

  for (const [when, steps] of [
    ['before', [extend, mark]],
    ['after', [mark, extend]],
  ])
    it(`keeps its terms against a concurrent request that is agreed on ${when} its mark`, async () => {
      await claim({ mode: 'direct', expiresInSeconds: 3600 })
      for (const step of steps) step()
      expect([modeAt(NOW), modeAt(NOW + HOUR_MS)]).to.deep.equal(['direct', undefined])
      await pins.add(cid, { name: 'renamed' }, ownWork(signal))
      expect([modeAt(NOW), modeAt(NOW + HOUR_MS)]).to.deep.equal(['direct', undefined])
    })

  it('is prolonged and widened by its owner, and by no light node', async () => {
    await claim({ mode: 'direct', expiresInSeconds: 3600 })
    mark()
    const asLightClient = serveLightClient(pins, 'add', [cid, { expiresInSeconds: 7200 }], signal)
    expect(await asLightClient.catch(codeOf)).to.equal('E_FORBIDDEN')
    await pins.add(cid, { expiresInSeconds: 7200 }, ownWork(signal))
    expect([modeAt(NOW + HOUR_MS), modeAt(NOW + 2 * HOUR_MS)]).to.deep.equal(['direct', undefined])
    await claim({ mode: 'recursive', expiresInSeconds: 'never' })
    expect([modeAt(NOW + 2 * HOUR_MS), publicTerms.use(replica.tree).keys]).to.deep.equal(['recursive', 0])
  })

  inFull.it('keeps its terms when those without a mark are removed', async () => {
    await claim({ mode: 'direct' })
    mark()
    const terms = { isDirect: true, expires: null }
    for (let count = 0; count < 1024; count++) submit(requestOf(publicTermsSet, { key: `@${count}`, terms }))
    submit(requestOf(publicTermsSet, { key: '@last', terms }), NOW + HOUR_MS)
    expect([...publicTerms.keys(replica.tree)]).to.have.members([cid, '@last'])
  })
})
