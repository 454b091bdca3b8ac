import { expect } from 'chai'
import type { PeerRow, StatusDocument, ValidatorsDocument } from '../../../node/app/start/operations.ts'
import { Operators } from '../../helpers/chain/operators.ts'
import { document, eventually } from '../../helpers/processes.ts'

const EPOCH_MS = 500

describe('what cells of real nodes say of themselves to the mesh', () => {
  let mesh: Operators
  const begin = async (...names: string[]) => {
    mesh = await Operators.open()
    await mesh.found(names, EPOCH_MS)
    await Promise.all(names.map((name) => mesh.run(name)))
  }

  const asked = <T>(name: string, route: string) => document<T>(mesh.stage.path(name), route)
  const recorded = async (name: string, cell: string) => {
    const record = await asked<ValidatorsDocument>(name, 'validators')
    return record?.operators.find((operator) => operator.cell === cell)
  }
  const isConnected = async (name: string, to: string) => {
    const found = await asked<{ peers: PeerRow[] }>(name, 'peers')
    return found?.peers.some((peer) => peer.peerId === to && peer.connected)
  }
  const peerIdOf = async (name: string) => (await asked<{ peerId: string }>(name, 'id'))!.peerId
  const grow = async (names: readonly string[]) => {
    for (const name of names) {
      await mesh.join(name, 'alpha', 'full')
      await mesh.run(name)
    }
  }
  const hasMembers = (name: string, count: number, validators = count) =>
    eventually(`${name} has ${count} members and ${validators} validators of alpha on record`, async () => {
      const members = (await recorded(name, 'alpha'))?.members ?? []
      return members.length === count && members.filter(({ isValidator }) => isValidator).length === validators
    })

  describe('two cells', () => {
    before(() => begin('alpha', 'beta'))
    after(() => mesh.close())

    it('one of them grows to three, and the chain follows; T_cell and root are all that others see', async () => {
      await eventually('both are attested', async () => {
        const seen = await Promise.all(['alpha', 'beta'].map((cell) => recorded('beta', cell)))
        return seen.every((operator) => operator?.attested?.t != null)
      })
      await grow(['second', 'third'])
      await hasMembers('beta', 3)
      const attested = (await recorded('beta', 'alpha'))!.attested!
      expect(attested.root).to.match(/^bafyrei/)
      const { height } = (await mesh.chain('beta'))!
      await mesh.reach(height + 2, ['alpha', 'beta', 'second', 'third'])
    })

    it('who is removed in one is hung up on and refused by the nodes of the other within two epochs, whatever they are', async () => {
      const roles = ['light', 'witness', 'relay']
      const others = ['beta', ...roles]
      for (const role of roles) await mesh.join(role, 'beta', role)
      await Promise.all(roles.map((name) => mesh.run(name)))
      const removed = await peerIdOf('third')
      for (const name of others) await eventually(`${name} is connected to it`, () => isConnected(name, removed))
      await mesh.stage.did('alpha', ['members', 'rm', 'third'])
      const acknowledged = (await mesh.chain('alpha'))!.height
      for (const name of others) {
        await eventually(`${name} hangs up`, async () => (await isConnected(name, removed)) === false)
        const revoked = await eventually(`${name} has it in an epoch`, async () => {
          const document = await asked<ValidatorsDocument>(name, 'validators')
          return document !== undefined && document.revoked.length > 0 && document.revoked
        })
        expect(revoked.map(({ peerId, cell }) => [peerId, cell])).to.deep.equal([[removed, 'alpha']])
        expect(revoked[0]!.height).to.be.at.most(acknowledged + 2)
      }
      await hasMembers('beta', 2)
      await eventually('it is told why', async () =>
        (await asked<StatusDocument>('third', 'status'))?.warnings.some((text) => text.includes('E_CERT_REVOKED')),
      )
      // From then on who was hung up on comes back to nobody, though it still tries, nor to one that has started again.
      await mesh.end('beta')
      await mesh.run('beta')
      const { height } = (await mesh.chain('beta'))!
      await mesh.reach(height + 2, ['alpha', ...others])
      for (const name of others) expect(await isConnected(name, removed), name).to.equal(false)
    })
  })

  describe('one cell of two, which is a mesh by itself', () => {
    before(() => begin('alpha'))
    after(() => mesh.close())

    for (const [name, how] of [
      ['second', 'leaves'],
      ['third', 'is removed'],
    ] as const)
      it(`goes on when one of them ${how}`, async () => {
        await grow([name])
        // An operator that is alone votes by one of two or three.
        await hasMembers('alpha', 2, 1)
        if (how === 'leaves') await mesh.stage.did(name, ['leave', '--yes'])
        else await mesh.stage.did('alpha', ['members', 'rm', name])
        await mesh.end(name)
        await hasMembers('alpha', 1)
        const { height } = (await mesh.chain('alpha'))!
        await mesh.reach(height + 2, ['alpha'])
      })
  })
})
