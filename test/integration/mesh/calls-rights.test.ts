import { peerIdFromString } from '@libp2p/peer-id'
import { expect } from 'chai'
import { encodeBody, keyOf } from '../../../node/mesh/calls/bodies.ts'
import { loadRoutes } from '../../../node/app/start/api-document.ts'
import { sendCall } from '../../../protocols/calls/client.ts'
import { BULK_CALLS_PROTOCOL, CALLS_PROTOCOL } from '../../../protocols/calls/index.ts'
import { codeOf } from '../../../protocols/shared/errors.ts'
import { openStream } from '../../../protocols/shared/open-stream.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { withoutOwnCheck } from '../../helpers/network/bare-member.ts'
import { eventually } from '../../helpers/processes.ts'
import { loadPeerRoutes } from '../../tools/reference.ts'

const { signal } = new AbortController()
const RIGHTS = ['kv.read', 'name.read', 'folder.sync']
/** The groups of the reference to which each kind of peer belongs, as the node alpha sees it. */
const KINDS = {
  'alpha full': ['full nodes of the cell', 'cell', 'full nodes', 'mesh'],
  'alpha light': ['cell', 'mesh'],
  'alpha limited': ['cell', 'mesh'],
  'alpha witness': ['mesh'],
  'alpha relay': ['mesh'],
  'beta full': ['full nodes', 'mesh'],
  'beta light': ['mesh'],
  'beta limited': ['mesh'],
  'beta witness': ['mesh'],
  'beta relay': ['mesh'],
}

describe('every route that a peer may call', () => {
  let [mesh, routes, alpha] = []
  const networks = []

  async function enter(name, cell, kind) {
    await mesh.join(name, cell, ...(kind === 'limited' ? ['light', '--allow', ...RIGHTS] : [kind]))
    const { network } = await withoutOwnCheck(mesh.stage.path(name))
    networks.push(network)
    const [address] = (await mesh.stage.json('alpha', ['id'])).addresses
    await eventually(
      `${name} is admitted`,
      async () => (alpha = await network.connect(address, signal).catch(() => '')),
    )
    return network.libp2p
  }

  /** The parameters are invalid, so a call that is allowed ends with E_PARAMETER, and runs no handler. */
  async function outcomeOf(libp2p, route) {
    const protocol = route.peers?.isBulk ? BULK_CALLS_PROTOCOL : CALLS_PROTOCOL
    const limits = { signal, maxAnswerBytes: 0, silenceMs: 30_000, waitMs: 30_000, broken: (cause) => cause }
    const stream = await openStream(libp2p, peerIdFromString(alpha), protocol)
    return sendCall(stream, { route: keyOf(route) }, encodeBody(route, []), limits)
      .next()
      .then(() => 'ran', codeOf)
  }

  before(async () => {
    routes = await loadPeerRoutes()
    mesh = await Operators.open()
    await mesh.found(['alpha', 'beta'], 300)
    for (const name of ['alpha', 'beta']) await mesh.run(name, { KAIROS_SIGNAL_SOURCE: 'none' })
    await mesh.reach(2, ['alpha', 'beta'])
  })
  after(async () => {
    await Promise.all(networks.map((network) => network.stop()))
    await mesh.close()
  })

  it('has one kind of answer, and takes no upload', () => {
    const isOdd = ({ answers, accepts }) => Object.keys(answers).length > 1 || /tar|car|octet/.test(accepts.join())
    expect(routes.filter(isOdd).map(keyOf)).to.deep.equal([])
  })

  for (const [kind, groups] of Object.entries(KINDS))
    it(`answers ${kind.replace(/(\w+) (\w+)/, 'a $2 node of $1')} as the reference says`, async () => {
      const libp2p = await enter(kind.replace(' ', '-'), ...kind.split(' '))
      for (const route of routes) {
        const need = route.peers.need ?? [route.action]
        const hasRight = !kind.endsWith('limited') || need === 'everybody' || need.some((one) => RIGHTS.includes(one))
        const mayCall = groups.includes(route.peers.from) && hasRight
        expect(await outcomeOf(libp2p, route), keyOf(route)).to.equal(mayCall ? 'E_PARAMETER' : 'E_FORBIDDEN')
      }
    })

  it('is all that even a full node of the cell may call', async () => {
    for (const route of (await loadRoutes()).filter(({ peers }) => peers === undefined))
      expect(await outcomeOf(networks[0].libp2p, route), keyOf(route)).to.be.oneOf(['E_FORBIDDEN', 'E_MEMBER_OUTDATED'])
  })

  it('is closed to a revoked node', async () => {
    const libp2p = await enter('thief', 'alpha', 'light')
    await mesh.stage.did('alpha', ['peer', 'rm', `${libp2p.peerId}`, '--stolen'])
    for (const route of routes)
      expect(await outcomeOf(libp2p, route).catch(() => 'E_FORBIDDEN'), keyOf(route)).not.to.be.oneOf([
        'E_PARAMETER',
        'ran',
      ])
  })
})
