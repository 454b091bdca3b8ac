// The real versions, access lists and keyrings, with real signatures and encryption. The head is a variable here.
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { setRole } from '../../../node/files/folders/device/sharing.ts'
import * as format from '../../../node/files/folders/format/index.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import { NEVER } from '../../helpers/pin-fixtures.ts'

const KEYS = await Promise.all([1, 2, 3].map((seed) => generateKeyPairFromSeed('Ed25519', Buffer.alloc(32, seed))))
const PEERS = KEYS.map((key) => peerIdOf(key.publicKey.raw))
const ROLES = [undefined, 'reader', 'writer', 'owner']

class Folder {
  stored = new Map()
  get = async (cid) => this.stored.get(String(cid))
  put = async (cid, bytes) => void this.stored.set(String(cid), bytes)
  recovery = format.identityOf()
  /** For each device, the secrets that it could ever open. */
  secrets = KEYS.map(() => new Set())

  async create() {
    const { get, put, recovery } = this
    const keyring = { name: 'photos', identities: [format.identityOf()] }
    const none = { lists: [], hashes: [], recovery: recovery.recipient }
    const members = [{ peerId: PEERS[0], role: 'owner' }]
    const access = await format.writeAccess(put, await format.signingKeyOf(recovery), none, members, keyring)
    const tree = await new format.Tree({ get, put }, keyring).change(undefined, [])
    await this.#take(await format.writeVersion(put, KEYS[0], { access, tree, counters: {}, at: 1 }))
  }

  async #take(head) {
    this.head = head
    for (const [device, key] of KEYS.entries()) {
      const keyring = await format.openAsNode(this.get, head.access, key).catch(() => undefined)
      for (const { secret } of keyring?.identities ?? []) this.secrets[device].add(String(secret))
    }
    const { identities } = await format.openKeyring(this.get, head.access, this.recovery)
    const readers = this.secrets.reduce((sum, known, at) => sum + (known.has(String(identities[0].secret)) << at), 0)
    this.view = readers + 8 * (identities.length - 1) + 512 * (head.sequence - 1)
  }

  /** Runs the real `setRole`. A device that is no owner cheats, and passes its own check as one. */
  async withRole(device, base, peerId, role) {
    const keyring = await format.openKeyring(this.get, base.access, this.recovery)
    const owner = base.access.members.find((member) => member.role === 'owner' && member.peerId !== peerId)
    const node = { privateKey: KEYS[device], membership: { self: owner } }
    // Only another device could remove the last owner, and it has no right to.
    if (owner === undefined) return format.writeAccess(this.put, KEYS[device], base.access, [], keyring)
    let access
    const amend = async (_version, draft) => ({ access } = await draft(this))
    await setRole(node, { open: async () => ({ version: base, keyring }), amend }, { peerId, role }, NEVER)
    return access
  }

  /** Makes the checks of the home cell, and swaps the head if they pass. */
  async commit(device, base, cheat, accessOf) {
    const { head } = this
    if (cheat === 0 && base !== head) return
    try {
      const draft = { ...base, access: await accessOf(), counters: (cheat === 2 ? head : base).counters }
      const next = await format.readVersion(this.get, (await format.writeVersion(this.put, KEYS[device], draft)).cid)
      format.checkSuccessor(head, next)
      await this.#take(next)
    } catch (error) {
      if (!['E_FOLDER_INVALID', 'E_FOLDER_DENIED'].includes(error.code)) throw error
    }
  }
}

export default async function run(dice, note) {
  const folder = new Folder()
  await folder.create()
  const bases = KEYS.map(() => folder.head)
  for (let count = 0; count < 50; count++) {
    const [device, other, role, cheat] = [dice.whole(0, 2), dice.whole(0, 2), dice.whole(0, 3), dice.whole(0, 2)]
    const base = bases[device]
    if (dice.chance(0.3)) {
      bases[device] = folder.head
      note('read', [device], folder.view)
    } else if (device === other || format.roleOf(base.access, PEERS[other]) === ROLES[role]) {
      await folder.commit(device, base, cheat, () => base.access)
      note('write', [device, cheat], folder.view)
    } else {
      await folder.commit(device, base, cheat, () => folder.withRole(device, base, PEERS[other], ROLES[role]))
      note('setRole', [device, other, role, cheat], folder.view)
    }
  }
}
