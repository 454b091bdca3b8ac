import { expect } from 'chai'
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { bundleOf, entriesOf, formatNote, leafHash, parseCheckpoint } from '../../../../consensus/tlog/index.ts'
import { tilePath } from '../../../../consensus/tlog/tiles.ts'
import { entryCodec } from '../../../../node/records/journal/entries.ts'
import { Journal } from '../../../../node/records/journal/journal.ts'
import { pathsOf, type ReadFile } from '../../../../node/records/journal/log-files.ts'
import { originOf } from '../../../../node/records/journal/origin.ts'
import { JournalStore, ready } from '../../../../node/records/journal/store.ts'
import { readResource } from '../../../../node/records/journal/tiles.ts'
import { verifyLog } from '../../../../node/records/journal/verify-log.ts'
import { messageOf } from '../../../../protocols/shared/errors.ts'
import { MemorySublevel } from '../../../helpers/storage/memory-sublevel.ts'
import { entriesFrom } from './entries.ts'

const MESH = 'bafyreibenogkf6sxavvyw4eeoiwrj5tvgkzkfepgv2wtvphlhozlqbvz7e'
const HONEST = entriesFrom(7, 700)
const AFTER = entriesFrom(8, 20, HONEST.at(-1)!.t)
type Files = Map<string, Uint8Array>

/** Somebody without the key of the node changes the files of its journal. */
const CHANGED: [what: string, change: (files: Files, entries: Uint8Array[]) => void, found: RegExp][] = [
  ['a changed entry', (files, all) => put(files, all.with(300, forged())), /entry 300 was changed/],
  ['a changed entry, and its hash', changeWithHash, /one of the entries 256 to 511 was changed, and their hashes/],
  ['a dropped entry', (files, all) => put(files, all.toSpliced(300, 1)), /entry 300 was dropped/],
  ['a forged entry', (files, all) => put(files, all.toSpliced(300, 0, forged())), /entry 300 was forged/],
  [
    'entries in another order',
    (files, all) => put(files, all.with(300, all[301]!).with(301, all[300]!)),
    /300 and 301/,
  ],
  ['an entry of elsewhere', (files, all) => put(files, all.with(300, all[20]!)), /300 is the one that belongs to 20/],
  ['a tail that was cut', (files) => void files.delete('tile/entries/002.p/188'), /entries from 512 on are missing/],
  ['two swapped blocks', swapBlocks, /the entries from 0 on are those from 256 on/],
  ['a changed head', (files) => changeHead(files), /the head was changed/],
  [
    'a file that is none',
    (files) => void files.set('tile/entries/001', Buffer.from('<html>')),
    /from 256 on cannot be read/,
  ],
]

/** The node itself signs something else than before: an older head shows it. */
const REWRITTEN: [what: string, entries: typeof HONEST, found: RegExp][] = [
  [
    'a changed entry',
    [...HONEST.with(300, { ...HONEST[300]!, t: HONEST[300]!.t + 1 }), ...AFTER],
    /entry 300 was changed/,
  ],
  ['a dropped entry', [...HONEST.toSpliced(300, 1), ...AFTER], /entry 300 was dropped/],
  ['another history of the same length', entriesFrom(9, 700), /two histories of 700 entries; entry 0 was changed/],
  ['an old head', HONEST.slice(0, 600), /had 700 entries before and ends after 600/],
]

describe('a whole journal', () => {
  let key: Ed25519PrivateKey
  let honest: Files
  before(async () => {
    key = await generateKeyPair('Ed25519')
    honest = await filesOf(HONEST)
  })

  async function filesOf(entries: typeof HONEST, signer = key): Promise<Files> {
    const store = await JournalStore.open(new MemorySublevel())
    await store.append(entries.map(ready))
    const onFatal = (error: unknown): void => expect.fail(String(error))
    const origin = originOf(MESH, peerIdFromPrivateKey(key).toString())
    const journal = new Journal({ store, privateKey: signer, origin, now: Date.now, keptFrom: () => 0, onFatal })
    const source = { store, checkpoint: async () => formatNote((await journal.checkpoint()).note) }
    const files: Files = new Map()
    for (const path of ['checkpoint', ...Array.from(pathsOf(store.size), (one) => `tile/${tilePath(one)}`)]) {
      const chunks = []
      for await (const chunk of (await readResource(source, path)).chunks) chunks.push(chunk)
      files.set(path, Buffer.concat(chunks))
    }
    return files
  }
  const verified = (files: Files, older?: Files, isWhole = true) => {
    const head = older && parseCheckpoint(Buffer.from(older.get('checkpoint')!).toString())!
    return verifyLog(reading(files), 'it', head && { head, ...(isWhole ? { read: reading(older) } : {}) })
  }

  it('is verified by its files, also as a continuation of an older one, and without entries that were dropped', async () => {
    const { size, since } = await verified(await filesOf([...HONEST, ...AFTER]), honest)
    expect([size, since]).to.deep.equal([720, 700])
    const pruned = new Map(honest)
    pruned.delete('tile/entries/000')
    expect(await verified(pruned)).to.include({ size: 700, first: 256, since: null })
  })

  for (const [what, change, found] of CHANGED)
    it(`shows ${what}`, async () => {
      const files = new Map(honest)
      change(files, entriesIn(files))
      expect(await verified(files).catch(messageOf)).to.match(found)
    })

  for (const [what, entries, found] of REWRITTEN)
    it(`shows ${what} that its node has signed`, async () => {
      const files = await filesOf(entries)
      expect(await verified(files, honest).catch(messageOf)).to.match(found)
      // By the head alone it is seen as well, but not which entry it is.
      expect(await verified(files, honest, false).catch(messageOf)).to.match(/two histories|rewritten|ends after/)
    })

  it('shows another signer, and time that goes back', async () => {
    const foreign = await filesOf(HONEST, await generateKeyPair('Ed25519'))
    expect(await verified(foreign).catch(messageOf)).to.match(/not signed by the journal’s node/)
    const back = await filesOf([...HONEST, ...HONEST.slice(0, 5)])
    expect(await verified(back, honest).catch(messageOf)).to.match(/time goes back at entry 700/)
  })
})

const reading =
  (files: Files): ReadFile =>
  async (path) =>
    files.get(path)

const forged = (): Uint8Array => entryCodec.encode({ ...HONEST[300]!, t: HONEST[300]!.t + 1 })

function entriesIn(files: Files): Uint8Array[] {
  return ['000', '001', '002.p/188'].flatMap((path) => entriesOf(files.get(`tile/entries/${path}`)!)!)
}

function put(files: Files, entries: Uint8Array[]): void {
  for (const [at, path] of ['000', '001', '002.p/188'].entries())
    files.set(`tile/entries/${path}`, bundleOf(entries.slice(at * 256, at * 256 + 256)))
}

function changeWithHash(files: Files, entries: Uint8Array[]): void {
  put(files, entries.with(300, forged()))
  const hashes = Buffer.from(files.get('tile/0/001')!)
  hashes.set(leafHash(forged()), 44 * 32)
  files.set('tile/0/001', hashes)
}

function swapBlocks(files: Files): void {
  const [first, second] = [files.get('tile/entries/000')!, files.get('tile/entries/001')!]
  files.set('tile/entries/000', second).set('tile/entries/001', first)
}

function changeHead(files: Files): void {
  const text = Buffer.from(files.get('checkpoint')!).toString()
  files.set('checkpoint', Buffer.from(text.replace('\n700\n', '\n699\n')))
}
