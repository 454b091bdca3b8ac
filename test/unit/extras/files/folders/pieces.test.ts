import assert from 'node:assert/strict'
import crypto, { createCipheriv } from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { encrypt } from '../../../../../node/base/age/age.ts'
import { cut, hashOfPiece } from '../../../../../node/extras/files/folders/format/cuts.ts'
import { identityOf, readPieces, writePieces } from '../../../../../node/extras/files/folders/format/index.ts'
import { decodeListing, encodeListing } from '../../../../../node/extras/files/folders/format/listing.ts'
import { putFile } from '../../../../../node/extras/files/folders/format/unixfs.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const MIB = 1_048_576
const noise = (bytes: number): Buffer =>
  createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16)).update(Buffer.alloc(bytes))
const inserted = (plain: Buffer, at: number, more: Buffer) =>
  Buffer.concat([plain.subarray(0, at), more, plain.subarray(at)])

async function* chunksOf(plain: Buffer) {
  for (let at = 0; at < plain.length; at += 700_001) yield plain.subarray(at, at + 700_001)
}

class Store {
  readonly keyring = { name: 'test', identities: [identityOf(Buffer.alloc(32, 7))] }
  readonly #blocks = new Map<string, Uint8Array>()
  movedBytes = 0

  readonly put = async (cid, bytes) => {
    this.movedBytes += bytes.length
    this.#blocks.set(String(cid), bytes)
  }

  readonly get = async (cid) => {
    this.movedBytes += this.#blocks.get(String(cid))!.length
    return this.#blocks.get(String(cid))!
  }

  write(plain: Buffer, previous?) {
    this.movedBytes = 0
    return writePieces(this.put, this.keyring, chunksOf(plain), previous, plain.length)
  }

  async read(pieces, own?: Buffer, later = own) {
    this.movedBytes = 0
    const slice = async (at, length) => later!.subarray(at, at + length)
    const similar = own && { size: own.length, content: () => chunksOf(own), slice }
    return Buffer.concat(await Array.fromAsync(readPieces(this.get, this.keyring, pieces, similar)))
  }
}

describe('the pieces of a file', function () {
  this.timeout(60_000)

  inFull.it('give back files of every size', async () => {
    const store = new Store()
    for (const plain of [0, 1, MIB, MIB + 1].map(noise).concat(Buffer.alloc(9 * MIB)))
      assert.ok((await store.read(await store.write(plain))).equals(plain))
  })

  inFull.it('are sent and fetched only around an insertion, and also if the own file changes meanwhile', async () => {
    const [store, plain] = [new Store(), noise(16 * MIB)]
    const edited = inserted(plain, 5000, Buffer.from('x'))
    const pieces = await store.write(edited, await store.write(plain))
    assert.ok(store.movedBytes > 0 && store.movedBytes < 4 * MIB, `${store.movedBytes} bytes were stored`)
    assert.ok((await store.read(pieces, plain)).equals(edited))
    assert.ok(store.movedBytes < 4 * MIB, `${store.movedBytes} bytes were fetched`)
    assert.ok((await store.read(pieces, plain, Buffer.alloc(16 * MIB))).equals(edited))
  })

  inFull.it('keep the cuts of 16 MiB that an earlier release made, except where the file changed', async () => {
    const [store, plain] = [new Store(), noise(32 * MIB + 10)]
    const parts = [0, 16, 32].map((at) => plain.subarray(at * MIB, (at + 16) * MIB))
    const stored = (part) => putFile(store.put, encrypt(part, [store.keyring.identities[0].recipient]))
    const old = await Promise.all(parts.map(async (part) => ({ cid: await stored(part), hash: hashOfPiece(part) })))
    plain[5] ^= 1
    const pieces = await store.write(plain, old)
    assert.deepEqual(pieces.slice(-2), old.slice(-2))
    plain[6] ^= 1
    const again = await store.write(plain, pieces)
    assert.ok(store.movedBytes < 4 * MIB && (await store.read(again)).equals(plain))
  })

  inFull.it('do not multiply when a file grows a little at a time', async () => {
    const [store, plain] = [new Store(), noise(1000)]
    let pieces
    for (let size = 100; size <= 1000; size += 100) pieces = await store.write(plain.subarray(0, size), pieces)
    assert.equal(pieces.length, 1)
  })

  inFull.it('have lengths that depend on the key, and grow with the file up to its limit', async () => {
    const plain = noise(17 * MIB)
    const first = async (key: number, size: number) => {
      for await (const { bytes } of cut(chunksOf(plain), { secret: Buffer.alloc(32, key), size, like: [] }))
        return bytes.length
    }
    assert.notEqual(await first(1, plain.length), await first(2, plain.length))
    assert.equal(await first(1, 16_384 * 16 * MIB), 16 * MIB)
    await assert.rejects(first(1, 16_384 * 16 * MIB + 1), /at most 256 GiB/)
  })

  inFull.it('are encrypted and decrypted in another thread, which reports errors with their codes', async () => {
    const [store, plain] = [new Store(), noise(3 * MIB)]
    const { createCipheriv, createDecipheriv } = crypto
    const refuse = () => assert.fail('the main thread was used')
    Object.assign(crypto, { createCipheriv: refuse, createDecipheriv: refuse })
    syncBuiltinESMExports()
    try {
      const pieces = await store.write(plain)
      assert.ok((await store.read(pieces)).equals(plain))
      const tooLarge = writePieces(store.put, store.keyring, chunksOf(plain), [], 2 ** 40)
      await assert.rejects(tooLarge, { code: 'E_FOLDER_LIMIT' })
      store.keyring.identities[0] = identityOf()
      await assert.rejects(store.read(pieces), { code: 'E_FOLDER_KEY' })
    } finally {
      Object.assign(crypto, { createCipheriv, createDecipheriv })
      syncBuiltinESMExports()
    }
  })

  it('keep their lengths in a listing', async () => {
    const pieces = await new Store().write(noise(5 * MIB))
    const facts = { size: 5 * MIB, mtimeMs: 0, executable: false, hash: 'a'.repeat(64), isPrivate: true } as const
    const listing = { entries: new Map([['film', { kind: 'file' as const, pieces, ...facts }]]), parts: new Map() }
    assert.ok(pieces[0].size! >= MIB)
    assert.deepEqual(decodeListing(encodeListing(listing)), listing)
  })
})
