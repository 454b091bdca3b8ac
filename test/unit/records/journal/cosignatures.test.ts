import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { expect } from 'chai'
import {
  formatVerifierKey,
  parseProof,
  signatureLine,
  signText,
  type NoteKey,
} from '../../../../consensus/tlog/index.ts'
import { Cosignatures } from '../../../../node/records/journal/cosignatures.ts'
import { Journal } from '../../../../node/records/journal/journal.ts'
import { keyOfOrigin, originOf } from '../../../../node/records/journal/origin.ts'
import { prove } from '../../../../node/records/journal/reader.ts'
import { JournalStore, ready } from '../../../../node/records/journal/store.ts'
import { verifyProof } from '../../../../node/records/journal/verify.ts'
import { codeOf } from '../../../../protocols/shared/errors.ts'
import { MemorySublevel, type Rows } from '../../../helpers/storage/memory-sublevel.ts'
import { Signer } from '../../../helpers/sensing/signed-log.ts'
import { entriesFrom } from './entries.ts'

const MESH = 'bafyreibenogkf6sxavvyw4eeoiwrj5tvgkzkfepgv2wtvphlhozlqbvz7e'
const idOf = (key: Ed25519PrivateKey): string => peerIdFromPrivateKey(key).toString()

describe('what witnesses say of a journal', () => {
  const outside = new Signer('witness.example/w', 'timed')
  const id = formatVerifierKey(outside.key)
  let mesh: Ed25519PrivateKey
  let journal: Journal
  let rows: Rows
  let words: Cosignatures

  const signed = async (size: number, key: NoteKey, sign: Parameters<typeof signText>[2]) => {
    const { note } = await journal.checkpoint(size)
    return { size, signature: signatureLine(await signText(note.text, key, sign, 1_700_000_000)) }
  }
  const byMesh = (size: number, key = mesh) =>
    signed(size, keyOfOrigin(originOf(MESH, idOf(key)), 'timed')!, (message) => key.sign(message))
  const byOutside = (size: number) => signed(size, outside.key, outside.sign)

  beforeEach(async () => {
    const privateKey = await generateKeyPair('Ed25519')
    mesh = await generateKeyPair('Ed25519')
    const store = await JournalStore.open(new MemorySublevel())
    await store.append(entriesFrom(1, 100).map(ready))
    const onFatal = (error: unknown) => expect.fail(String(error))
    const origin = originOf(MESH, idOf(privateKey))
    journal = new Journal({ store, privateKey, origin, now: Date.now, keptFrom: () => 0, onFatal })
    rows = new Map()
    words = await Cosignatures.open(new MemorySublevel(rows), journal, [id])
  })

  it('goes into a proof: that of others first, with what the mesh had said of the same head', async () => {
    await words.add(idOf(mesh), await byMesh(60))
    await words.add(id, await byOutside(60))
    await words.add(idOf(mesh), await byMesh(90))
    words = await Cosignatures.open(new MemorySublevel(rows), journal, [id])
    const witnessesOf = async (index: number, keys: string[] = []) => {
      const text = await prove(journal, index, { size: undefined, signatures: [], ...words.headWith(index) })
      return [parseProof(text)!.checkpoint.size, verifyProof(text, 'proof', keys).witnesses]
    }
    expect(await witnessesOf(59, [id])).to.deep.equal([60, [idOf(mesh), outside.key.name]])
    expect(await witnessesOf(59)).to.deep.equal([60, [idOf(mesh)]])
    expect(await witnessesOf(60)).to.deep.equal([90, [idOf(mesh)]])
    expect(await witnessesOf(90)).to.deep.equal([100, []])
    expect(await witnessesOf(60, [id]).catch(({ code }) => code)).to.equal('E_JOURNAL_UNSIGNED')
  })

  it('is forgotten of one that is not asked any more', async () => {
    await words.add(id, await byOutside(60))
    words = await Cosignatures.open(new MemorySublevel(rows), journal, [])
    expect(words.rows(String)).to.deep.equal([])
  })

  it('is not taken from another, nor of another journal', async () => {
    const other = await generateKeyPair('Ed25519')
    const { size, signature } = await byMesh(60)
    for (const [by, said] of [
      [idOf(other), { size, signature }],
      [id, { size, signature }],
      [idOf(mesh), { size: 61, signature }],
      [idOf(mesh), { size: 101, signature }],
      [idOf(mesh), { size, signature: signature + signature }],
      [idOf(mesh), { size, signature: '' }],
    ] as const)
      expect(await words.add(by, said).then(() => undefined, codeOf)).to.equal('E_JOURNAL_COSIGNATURE')
    expect(words.headWith(0)).to.equal(undefined)
  })
})
