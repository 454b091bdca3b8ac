import { generateKeyPair } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect } from 'chai'
import { signEntry, toHex } from '../../../../../node/extras/state/registers/entry.ts'
import { Intake } from '../../../../../node/extras/state/registers/intake.ts'
import { bodyFor } from '../../../../../node/extras/state/registers/plans.ts'
import { OWN_LIMITS } from '../../../../../node/extras/state/registers/limits.ts'
import { Spaces } from '../../../../../node/extras/state/registers/spaces.ts'
import { MemorySublevel } from '../../../../helpers/storage/memory-sublevel.ts'

const [writer, reader, stranger] = await Promise.all([0, 1, 2].map(() => generateKeyPair('Ed25519')))
const idOf = (key) => peerIdFromPrivateKey(key).toString()
const members = { [idOf(writer)]: { cell: 'alpha' }, [idOf(reader)]: { cell: 'beta' } }

describe('a replica of registers', () => {
  let store, spaces, space, intake
  const entryBy = (key, name = 'a', signer = key) =>
    signEntry(signer, bodyFor(space.replica, space.id, toHex(key.publicKey.raw), 1, { values: new Map([[name, 'v']]) }))

  beforeEach(async () => {
    store = new MemorySublevel()
    spaces = new Spaces(store, () => undefined)
    space = await spaces.define({ name: 'crew', writers: ['alpha'] }, 'alpha')
    intake = new Intake(spaces, { member: (peerId) => members[peerId], isRevoked: () => false }, () => undefined)
  })

  it('takes entries only from writing cells, and an unknown writer’s only through one', async () => {
    expect(await intake.take(space, [await entryBy(reader), await entryBy(stranger)], idOf(reader))).to.equal(0)
    expect(await intake.take(space, [await entryBy(writer)], idOf(reader))).to.equal(1)
    expect(await intake.take(space, [await entryBy(stranger)], idOf(writer))).to.equal(1)
    const forged = intake.take(space, [await entryBy(writer, 'b', reader)], idOf(reader))
    expect(await forged.catch(({ message }) => message)).to.include('invalid signature')
  })

  it('takes an unknown writer’s entries from a peer that it trusts, but not from gossip', async () => {
    const membership = { member: (peerId) => members[peerId], isRevoked: () => false }
    const site = new Intake(
      spaces,
      membership,
      () => undefined,
      (peerId) => peerId === idOf(reader),
    )
    expect(await site.take(space, [await entryBy(stranger)])).to.equal(0)
    expect(await site.take(space, [await entryBy(stranger)], idOf(reader))).to.equal(1)
  })

  it('lets no later space take a name, also after a restart', async () => {
    const other = await spaces.define({ name: 'crew', writers: ['beta'] }, 'beta')
    const restarted = new Spaces(store, () => undefined)
    await restarted.load()
    expect([restarted.find('crew').id, restarted.find(other.label).id]).to.deep.equal([space.id, other.id])
  })

  it('allows replacing a value in a full space', async () => {
    await spaces.merge(space, [await entryBy(writer)])
    const limits = { ...OWN_LIMITS, keys: 1, writers: 1, bytes: space.replica.bytes }
    const entries = [await entryBy(writer), await entryBy(writer, 'b'), await entryBy(stranger)]
    expect(entries.map((entry) => spaces.limitFor(space, entry, limits))).to.deep.equal([
      undefined,
      '1 keys',
      '1 writing nodes for one key',
    ])
  })
})
