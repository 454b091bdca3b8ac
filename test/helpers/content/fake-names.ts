import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { CID } from 'multiformats/cid'
import {
  applyEntry,
  CORE_COMMANDS,
  createCommandTable,
  initialState,
  root,
  type AnyDefinition,
  type State,
} from '../../../consensus/cell-state/index.ts'
import { stateCodec } from '../../../consensus/chain/index.ts'
import { genesisState } from '../../../consensus/chain/genesis-state.ts'
import { encode } from '../../../consensus/light/cbor.ts'
import { encodeExport } from '../../../consensus/light/file.ts'
import { provableAt } from '../../../node/mesh/cell/state/proofs.ts'
import type { AttestingState } from '../../../node/mesh/cell/types.ts'
import { shareSet } from '../../../node/mesh/shares/commands.ts'
import { copySet } from '../../../node/extras/files/hosting/commands.ts'
import { COMMANDS } from '../../../node/files/names/all-commands.ts'
import { addressOf } from '../../../node/files/names/ipns/address.ts'
import { recordKey, signRecord } from '../../../node/files/names/ipns/record.ts'
import { seal, SECRET_BYTES } from '../../../node/mesh/cell/secret-box.ts'
import { COMMANDS as PIN_COMMANDS } from '../../../node/files/pins/commands.ts'
import { createGenesis, meshIdOf } from '../../../protocols/admission/index.ts'
import { nameKey } from '../../../node/files/names/ipns/keys.ts'
import { secretReplace, secretShare } from '../../../node/mesh/cell/agreed.ts'

const TABLE = createCommandTable<AnyDefinition>([
  ...CORE_COMMANDS,
  secretShare,
  secretReplace,
  ...COMMANDS,
  ...PIN_COMMANDS,
  shareSet,
  copySet,
])

/** The state of a cell that agrees on names, without a cell around it. */
export class NameState {
  state: State = initialState()
  /** The keys that the last command has changed. */
  changed: readonly string[] = []

  run(type: string, fields: object, time = 1000) {
    const index = this.state.applied.index + 1
    const head = {
      v: TABLE.versionOf(type),
      id: `c${index}`,
      session: { client: 'c', opened: 0, sequence: index },
      time,
    }
    const data = TABLE.codec.encode({ ...head, type, ...fields })
    const outcome = applyEntry(this.state, { index, term: 1, kind: 'normal', data }, undefined, TABLE)
    this.state = outcome.state
    this.changed = outcome.changes.map(({ key }) => key)
    return outcome.result
  }
}

/** Of the IPNS name in the help. */
const THEIRS = await generateKeyPairFromSeed('Ed25519', new Uint8Array(32).fill(1))

/**
 * A cell that stays as it is, whatever it is asked to agree on, a mesh that knows its state, and IPNS records. It has the
 * name `site`, which is published and which a pin follows, and `docs`, which follows an IPNS name.
 *
 * @param by - the one node of the cell
 * @param key - of that node
 */
export async function cellWithSite(cid: string, by: string, key: Ed25519PrivateKey) {
  const names = new NameState()
  names.run('name-set', { name: 'site', cid, by })
  names.run('name-follow', { name: 'site', held: cid, isOurs: true, next: null })
  const [secret, theirs] = [new Uint8Array(SECRET_BYTES), peerIdFromPrivateKey(THEIRS)]
  names.run('name-secret', { isFirst: true, boxes: [[by, seal(secret, peerIdFromPrivateKey(key).toString())]] })
  const address = addressOf(peerIdFromPrivateKey(await nameKey([secret], 'site')))
  names.run('name-publish', { name: 'site', address, above: 0 })
  names.run('name-import', { name: 'docs', address: addressOf(theirs), cid, sequence: '1', by, was: null })
  const { bytes } = await signRecord(THEIRS, `/ipfs/${cid}`, 1)
  const records = {
    put: async () => 1,
    get: async (place: Uint8Array) => (Buffer.from(place).equals(recordKey(theirs)) ? [bytes] : []),
  }
  names.run('proof-secret', { secret: new Uint8Array(32) })
  const { tree, applied } = names.state
  const cell: AttestingState = {
    tree,
    applied: applied.index,
    attested: { tree, index: applied.index },
    isLeader: true,
    read: async () => undefined,
    submit: async () => ({ ok: true }),
    requireKnown: async () => undefined,
    requireCurrent: () => undefined,
    subscribe: () => () => undefined,
  }
  const genesis = createGenesis([{ peerId: by, name: 'one', role: 'full', cell: 'home' }], { name: 'names' })
  const founded = genesisState(genesis, CID.parse(meshIdOf(genesis)).bytes)
  const attested = {
    epoch: 1,
    index: applied.index,
    root: root((await provableAt(cell, cell.attested!)).tree).bytes,
    t: null,
  }
  const state = { ...founded, operators: founded.operators.map((operator) => ({ ...operator, attested })) }
  const none = new Uint8Array()
  const block = encode([none, none, none, encode([]), none, none])
  const parts = { genesis: none, path: [], epoch: block, validators: none, certificate: none }
  const epoch = encodeExport({ ...parts, state: stateCodec.encode(state) })
  return { cell, chain: { state, exportEpoch: async () => epoch }, records }
}
