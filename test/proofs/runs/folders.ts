// The real versions, access lists and keyrings, with real signatures and encryption, and the home cell's real commits.
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import { applyEntry, CORE_COMMANDS, createCommandTable, initialState } from '../../../consensus/cell-state/index.ts'
import { setRole } from '../../../node/extras/files/folders/device/sharing.ts'
import * as format from '../../../node/extras/files/folders/format/index.ts'
import { COMMANDS, folders } from '../../../node/extras/files/folders/home/commands.ts'
import { HomeServer } from '../../../node/extras/files/folders/home/server.ts'
import { CodedError } from '../../../protocols/shared/errors.ts'
import { peerIdOf } from '../../../protocols/shared/peer-of-key.ts'
import { NEVER } from '../../helpers/content/pin-fixtures.ts'

const KEYS = await Promise.all([1, 2, 3].map((seed) => generateKeyPairFromSeed('Ed25519', Buffer.alloc(32, seed))))
const PEERS = KEYS.map((key) => peerIdOf(key.publicKey.raw))
const ROLES = [undefined, 'reader', 'writer', 'owner']
const TABLE = createCommandTable([...CORE_COMMANDS, ...COMMANDS])

class Cell {
  state = initialState()
  /** Runs once, between the plan of the next command and its place in the log. */
  overtake = undefined

  get tree() {
    return this.state.tree
  }

  async read() {}

  async submit(request) {
    const { overtake } = this
    this.overtake = undefined
    await overtake?.()
    const index = this.state.applied.index + 1
    const head = { v: TABLE.versionOf(request.type), id: `c${index}`, time: 1 }
    const data = TABLE.codec.encode({ ...head, session: { client: 'c', opened: 0, sequence: index }, ...request })
    const { state, result } = applyEntry(this.state, { index, term: 1, kind: 'normal', data }, undefined, TABLE)
    this.state = state
    if (!result.ok) throw new CodedError(result.code, request.type)
  }
}

function serverOf(cellState, { get, put }) {
  const membership = {
    self: { peerId: PEERS[0], cell: 'home' },
    member: () => ({ cell: 'home', role: 'light' }),
    limitOf() {},
  }
  const local = { hold: () => ({ add() {}, release() {} }), isStored: async (cid) => (await get(cid)) !== undefined }
  const stat = async () => ({ pins: { failed: 0, pinning: 0 } })
  const content = {
    put,
    endPush() {},
    has: local.isStored,
    mayServe: async () => true,
    fetch: () => get,
    local: { ...local, stat, onDamaged() {} },
  }
  const store = () => ({ getSync: () => Buffer.from('home') })
  return new HomeServer({ node: { cellState, membership, content, store, clock: { now: () => 1 } } }, NEVER)
}

class Folder {
  stored = new Map()
  get = async (cid) => this.stored.get(String(cid))
  put = async (cid, bytes) => void this.stored.set(String(cid), bytes)
  recovery = format.identityOf()
  cell = new Cell()
  server = serverOf(this.cell, this)
  /** The number of commits that the cell has confirmed. */
  commits = 0
  /** For each device, the secrets that it could ever open. */
  secrets = KEYS.map(() => new Set())

  async create() {
    const { get, put, recovery } = this
    const keyring = { name: 'photos', identities: [format.identityOf()] }
    const none = { lists: [], hashes: [], recovery: recovery.recipient }
    const members = [{ peerId: PEERS[0], role: 'owner' }]
    const access = await format.writeAccess(put, await format.signingKeyOf(recovery), none, members, keyring)
    const tree = await new format.Tree({ get, put }, keyring).change(undefined, [])
    await this.cell.submit({ type: 'member-join', peerId: PEERS[0], incarnation: new Uint8Array(16) })
    await this.#send(0, null, await format.writeVersion(put, KEYS[0], { access, tree, counters: {}, at: 1 }))
  }

  async #send(device, base, { id, cid }) {
    const request = { op: 'commit', id, base, version: cid, hosts: [] }
    if ((await this.server.answer(request, PEERS[device], NEVER)) === 'committed') this.commits += 1
    const head = await format.readVersion(this.get, folders.get(this.cell.tree, id).version)
    this.head = head
    for (const [device, key] of KEYS.entries()) {
      const keyring = await format.openAsNode(this.get, head.access, key).catch(() => undefined)
      for (const { secret } of keyring?.identities ?? []) this.secrets[device].add(secret.toHex())
    }
    const { identities } = await format.openWithKey(this.get, head.access, this.recovery)
    const readers = this.secrets.reduce((sum, known, at) => sum + (known.has(identities[0].secret.toHex()) << at), 0)
    this.view = readers + 8 * (identities.length - 1) + 512 * (Math.max(head.sequence, this.commits) - 1)
  }

  /** Runs the real `setRole`. A device that is no owner cheats, and passes its own check as one. */
  async withRole(device, base, peerId, role) {
    const keyring = await format.openWithKey(this.get, base.access, this.recovery)
    const owner = base.access.members.find((member) => member.role === 'owner' && member.peerId !== peerId)
    const node = {
      privateKey: KEYS[device],
      membership: { self: owner, recall: () => ({ cell: 'home' }), isRevoked: () => false },
      network: { status: () => ({ version: '0.10.0' }) },
      content: { local: { hold: () => ({ add: async () => {}, release() {} }) } },
    }
    // Only another device could remove the last owner, and it has no right to.
    if (owner === undefined)
      return { access: await format.writeAccess(this.put, KEYS[device], base.access, [], keyring) }
    let drafted
    const amend = async (_version, draft) => (drafted = await draft(this))
    await setRole(
      { node },
      { address: { cell: 'home' }, open: async () => ({ version: base, keyring }), amend },
      { peerId, role },
      NEVER,
    )
    return drafted
  }

  /** @returns whether a reader takes the version that the device signs on this base */
  async isTaken(device, base) {
    const { cid } = await format.writeVersion(this.put, KEYS[device], base)
    return format.readVersion(this.get, cid).then(Boolean, () => false)
  }

  /** Each version has its own time, because the cell confirms a repeated version without a new commit. */
  async commit(device, base, cheat, changeOf, at) {
    const { head } = this
    try {
      const draft = { ...base, at, ...(await changeOf()), counters: (cheat === 2 ? head : base).counters }
      const next = await format.writeVersion(this.put, KEYS[device], draft)
      await this.#send(device, (cheat === 0 ? base : head).cid, next)
    } catch (error) {
      if (!['E_FOLDER_INVALID', 'E_FOLDER_DENIED'].includes(error.code)) throw error
    }
  }
}

export default async function run(dice, note) {
  const folder = new Folder()
  await folder.create()
  const bases = KEYS.map(() => folder.head)
  let time = 1
  async function change(device, cheat) {
    const [other, role, base] = [dice.whole(0, 2), dice.whole(0, 3), bases[device]]
    if (device === other || format.roleOf(base.access, PEERS[other]) === ROLES[role]) {
      await folder.commit(device, base, cheat, () => ({}), ++time)
      note('write', [device, cheat], folder.view)
    } else {
      await folder.commit(device, base, cheat, () => folder.withRole(device, base, PEERS[other], ROLES[role]), ++time)
      note('setRole', [device, other, role, cheat], folder.view)
    }
  }
  async function usurp(device) {
    const { head } = folder
    if (ROLES.indexOf(format.roleOf(head.access, PEERS[device])) >= 2) return
    const owner = PEERS.findIndex((peerId) => format.roleOf(head.access, peerId) === 'owner')
    await folder.commit(device, head, 0, () => folder.withRole(owner, head, PEERS[device], 'writer'), ++time)
    note('usurp', [device], folder.view)
  }
  function read(device) {
    bases[device] = folder.head
    note('read', [device], folder.view)
  }
  for (let count = 0; count < 50; count++) {
    const [device, cheat] = [dice.whole(0, 2), dice.whole(0, 2)]
    // Another device commits on the same head, after the cell has checked this commit and before it agrees on it.
    const rival = (device + dice.whole(1, 2)) % 3
    folder.cell.overtake = cheat === 0 && dice.chance(0.5) ? () => (read(rival), change(rival, 0)) : undefined
    if (dice.chance(0.3)) read(device)
    else await change(device, cheat)
    folder.cell.overtake = undefined
    if (dice.chance(0.2)) note('offer', [device, Number(await folder.isTaken(device, bases[device]))], folder.view)
    if (dice.chance(0.1)) await usurp(device)
  }
}
