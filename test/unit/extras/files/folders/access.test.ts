import assert from 'node:assert/strict'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { requireRoom } from '../../../../../node/extras/files/folders/device/list-room.ts'
import { changeAccess, setRole } from '../../../../../node/extras/files/folders/device/sharing.ts'
import { readAccess } from '../../../../../node/extras/files/folders/format/access.ts'
import * as format from '../../../../../node/extras/files/folders/format/index.ts'
import { putFile } from '../../../../../node/extras/files/folders/format/unixfs.ts'
import { peerIdOf } from '../../../../../protocols/shared/peer-of-key.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const { signal } = new AbortController()

/** A folder in memory with the owners `desk` and `laptop` and the reader `tablet`. */
async function folder() {
  const stored = new Map()
  const get = async (cid) => stored.get(String(cid))
  const put = async (cid, bytes) => void stored.set(String(cid), bytes)
  const deviceAs = async (role) => {
    const privateKey = await generateKeyPair('Ed25519')
    const peerId = peerIdOf(privateKey.publicKey.raw)
    return { peerId, role, node: { privateKey, membership: { self: { peerId } } } }
  }
  const [desk, laptop, tablet] = await Promise.all(['owner', 'owner', 'reader'].map(deviceAs))
  const first = format.identityOf()
  const none = { lists: [], hashes: [], recovery: first.recipient }
  const keyring = { name: 'photos', identities: [format.identityOf()] }
  const access = await format.writeAccess(put, await format.signingKeyOf(first), none, [desk, laptop, tablet], keyring)
  const version = { access, counters: {} }
  const open = (key) => format.openWithKey(get, version.access, key)
  const vault = {
    address: {},
    open: async () => ({ version, keyring: await open(first) }),
    amend: async (_, draft) => Object.assign(version, await draft({ put })),
  }
  const issue = async (device) => {
    const key = format.identityOf()
    const entry = { peerId: format.peerIdOfKey(key), role: 'reader', mark: format.markOf(key, access.hashes[0], 1e14) }
    await changeAccess(device, vault, ({ members }) => ({ members: [...members, entry] }), signal)
    return key
  }
  const roomAt = async (count, members) => {
    const lists = Array.from({ length: count }, () => access.lists[0])
    return requireRoom({ access: { ...access, lists }, counters: {} }, members)
  }
  return { get, put, desk, laptop, tablet, first, version, vault, open, issue, roomAt }
}

describe('the access lists of a folder', () => {
  it('lose the keys of a removed node, and keep the first key and those of others', async () => {
    const { desk, laptop, first, vault, open, issue } = await folder()
    const [kept, lost] = [await issue(desk), await issue(laptop)]
    assert.equal((await open(lost)).identities.length, 1)
    assert.match(String(await setRole(desk, vault, { peerId: laptop.peerId, role: undefined }, signal)), /is revoked/)
    for (const key of [first, kept]) assert.equal((await open(key)).identities.length, 2)
    await assert.rejects(open(lost), { code: 'E_FOLDER_KEY' })
  })

  inFull.it('are verified again if they differ from a chain that is remembered', async () => {
    const { get, put, desk, version, issue } = await folder()
    for (let count = 0; count < 9; count++) await issue(desk)
    const { cid, lists } = version.access
    assert.equal((await readAccess(get, cid)).keys.length, 9)
    const altered = Buffer.from(await get(cid))
    altered[altered.indexOf(lists[3].signature)] ^= 1
    await assert.rejects(readAccess(get, await putFile(put, altered)), /bad signature/)
  })

  it('keep room for every removal', async () => {
    const { desk, laptop, tablet, roomAt } = await folder()
    const grant = [desk, laptop, { ...tablet, role: 'writer' }]
    await roomAt(4090, grant)
    await assert.rejects(roomAt(4091, grant), { code: 'E_FOLDER_LIMIT' })
    await roomAt(4095, [desk, laptop])
  })
})
