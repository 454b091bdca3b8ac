import { expect } from 'chai'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { readMembership } from '../../../node/mesh/membership/files.ts'
import {
  ADMISSION_VERSION,
  CHAIN_VERSION,
  issueCertificate,
  meshIdOf,
  type Certificate,
} from '../../../protocols/admission/index.ts'
import { resolvePaths } from '../../../node/base/config/paths.ts'
import { loadNodeKey } from '../../../node/base/storage/key-file.ts'
import { Guest } from '../../helpers/cell/cell-guest.ts'
import { RealCell } from '../../helpers/cell/cell.ts'
import { eventually } from '../../helpers/processes.ts'
import type { PeerRow, StatusDocument } from '../../../node/app/start/operations.ts'

const DAY_MS = 86_400_000

describe('who comes in, by the agreement of a cell of three real nodes', () => {
  let cell: RealCell
  beforeEach(async () => {
    cell = await RealCell.of(3, { invitation: ['--rights', 'issue'] })
  })
  afterEach(() => cell.close())

  const isConnected = async (name: string, peerId: string) => {
    const { peers } = await cell.get<{ peers: PeerRow[] }>(name, 'peers')
    return peers.some((peer) => peer.peerId === peerId && peer.connected)
  }
  const light = async (issuer: string) => (await cell.stage.did(issuer, ['invite', '--role', 'light', '-q'])).trim()

  it('one certificate for a ticket that two keys spend at two nodes at once, one name for two tickets', async () => {
    const [one, two, three, four] = await Promise.all([Guest.make(), Guest.make(), Guest.make(), Guest.make()])
    const ticket = await light('a')
    const spent = await Promise.all([
      one.redeem(cell.address('a'), ticket, 'one'),
      two.redeem(cell.address('b'), ticket, 'two'),
    ])
    expect(spent).to.include('E_TICKET_USED')
    expect(spent.filter((answer) => Array.isArray(answer))).to.have.lengthOf(1)
    const isFirst = Array.isArray(spent[0])
    const again = await (isFirst
      ? one.redeem(cell.address('b'), ticket, 'one')
      : two.redeem(cell.address('a'), ticket, 'two'))
    const last = (chain: string | Certificate[] | undefined) => (chain as Certificate[]).at(-1)
    expect(last(again), 'the same key at the other node').to.deep.equal(last(isFirst ? spent[0] : spent[1]))
    const [ofA, ofB] = [await light('a'), await light('b')]
    const named = await Promise.all([
      three.redeem(cell.address('a'), ofA, 'Same'),
      four.redeem(cell.address('b'), ofB, 'same'),
    ])
    expect(named.filter((answer) => Array.isArray(answer))).to.have.lengthOf(1)
    expect(named).to.include('E_NAME_TAKEN')
  })

  it('a node whose first handshake was broken off, as one of too many from its address is', async () => {
    const port = /\/tcp\/(\d+)/.exec(cell.address('a'))[1]
    let knocks = 0
    const door = createServer((caller) => {
      if (++knocks === 1) caller.once('data', () => caller.destroy())
      else pipeline(caller, connect(Number(port), '127.0.0.1'), caller, () => undefined)
    })
    await once(door.listen(0, '127.0.0.1'), 'listening')
    try {
      const at = cell.address('a').replace(`/tcp/${port}`, `/tcp/${door.address().port}`)
      await cell.stage.did('guest', ['join', await light('a'), '--name', 'guest', '--profile', 'test', '--at', at])
      expect(knocks).to.equal(2)
    } finally {
      door.close()
    }
  })

  it('another full node of the cell takes a ticket whose issuer is away', async () => {
    const ticket = await light('a')
    await cell.end('a')
    const join = ['join', ticket, '--name', 'guest', '--profile', 'test']
    const refused = await cell.stage.kairos('guest', join)
    expect([
      refused.code,
      refused.stderr.includes('E_ISSUER_UNREACHABLE'),
      refused.stderr.includes('--at'),
    ]).to.deep.equal([2, true, true])
    await cell.stage.did('guest', [...join, '--at', cell.address('a'), cell.address('b')])
    await cell.stage.run('guest')
    const { peerId: guest } = await cell.stage.json<StatusDocument>('guest', ['status'])
    await eventually('it comes in by the address that it was given', () => isConnected('b', guest))
  })

  it('a removed member is hung up on in the whole cell, refused by both sides’ word, and so is its friend', async () => {
    const removed = cell.peerId('c')
    await cell.post('a', 'members/rm', { peer: removed, reason: 'test' })
    await eventually('a and b hang up on c', async () => {
      return !(await isConnected('a', removed)) && !(await isConnected('b', removed))
    })
    await eventually('c is told why', async () =>
      (await cell.get<StatusDocument>('c', 'status')).warnings.some((text) => text.includes('E_CERT_REVOKED')),
    )
    await eventually('a or b counts the refusal', async () => {
      const metrics = await Promise.all(['a', 'b'].map((name) => cell.text(name, 'metrics')))
      return metrics.some((text) => /peers_refused_total\{[^}]*E_CERT_REVOKED[^}]*local[^}]*\} [1-9]/.test(text))
    })
    const code = await friendOfRemoved()
    expect(code).to.equal('E_CERT_REVOKED')
    await cell.end('a')
    await cell.run('a')
    expect(await friendOfRemoved(), 'after a restart').to.equal('E_CERT_REVOKED')
    expect(await isConnected('a', removed)).to.equal(false)
  })

  /** With a certificate that the removed member dates back to when it was a member. */
  const friendOfRemoved = async () => {
    const paths = resolvePaths({ path: cell.stage.path('c'), env: {} })
    const { genesis, chain } = (await readMembership(paths))!
    const key = await loadNodeKey(paths.key)
    const friend = await Guest.make()
    const own = chain.at(-1)!
    const certificate = await issueCertificate(key, {
      mesh: meshIdOf(genesis),
      subject: friend.id,
      name: 'friend',
      cell: own.cell,
      role: 'light',
      rights: [],
      issued: Math.max(own.issued, Date.now() - DAY_MS),
      issuer: cell.peerId('c'),
    })
    return friend.knock(cell.address('a'), {
      hello: () => ({
        mesh: meshIdOf(genesis),
        version: ADMISSION_VERSION,
        chainVersion: CHAIN_VERSION,
        name: 'friend',
        chain: [...chain, certificate],
      }),
      admit: async (remote) => ({
        member: { peerId: remote.toString(), name: 'x', cell: own.cell, role: 'full', rights: [] },
      }),
      accepted: () => undefined,
      refused: () => undefined,
    })
  }
})

describe('a member that announces the chain version of a release before 0.9.0', () => {
  let cell: RealCell
  after(() => cell.close())

  it('is refused, and named by `doctor` until it is upgraded', async () => {
    cell = await RealCell.of(1)
    const guest = await Guest.make()
    const chain = await guest.redeem(cell.address('a'), await cell.ticket('a'), 'cellar')
    const { meshId: mesh } = await cell.stage.json('a', ['id'])
    const knock = (chainVersion: number) =>
      guest.knock(cell.address('a'), {
        hello: () => ({ mesh, version: ADMISSION_VERSION, chainVersion, name: 'cellar', chain }),
        admit: async () => ({}),
        accepted() {},
        refused() {},
      })
    const doctor = async () => (await cell.stage.kairos('a', ['doctor', '--json'])).stdout
    expect(await knock(7)).to.equal('E_VERSION_UNSUPPORTED')
    expect(await doctor()).to.include('upgrade cellar')
    expect(await knock(CHAIN_VERSION)).to.equal(undefined)
    expect(await doctor()).not.to.include('upgrade cellar')
  })
})
