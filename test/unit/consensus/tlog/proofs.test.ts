import { expect } from 'chai'
import { emptyHash, isConsistent, isIncluded, leafHash, TreeTail } from '../../../../consensus/tlog/index.ts'
import { foldHashes } from '../../../../consensus/tlog/hashes.ts'
import { mulberry32 } from '../../../../node/sensing/inputs/ingest/random.ts'
import { SEED } from '../../../helpers/seeds.ts'
import { hexOf, MemoryLog } from '../../../helpers/cell/memory-log.ts'
import { inFull } from '../../../helpers/in-full.ts'

/** The leaves and roots that implementations of Certificate Transparency share. */
const LEAVES = ['', '00', '10', '2021', '3031', '40414243', '5051525354555657', '606162636465666768696a6b6c6d6e6f']
const ROOTS = [
  '6e340b9cffb37a989ca544e6bb780a2c78901d3fb33738768511a30617afa01d',
  'fac54203e7cc696cf0dfcb42c92a1d9dbaf70ad9e621f4bd8d98662f00e3c125',
  'aeb6bcfe274b70a14fb067a5e5578264db0fa9b51af5e0ba159158f329e06e77',
  'd37ee418976dd95753c1c73862b9398fa2a2cf9b4ff0fdfe8b30cd95209614b7',
  '4e3bbb1f7b478dcfe71fb631631519a3bca12c9aefca1612bfce4c13a86264d4',
  '76e67dadbcdf1e10e1b74ddc608abd2f98dfb16fbce75277b5232a127f2087ef',
  'ddb89be403809e325750d3d263cd78929c2942b7942a34b77e122c9594a74c8c',
  '5dc9da79a70659a9ad559cb701ded9a2ab9d823aad2f4960cfe370eff4604328',
]

describe('the tree of a log (RFC 6962)', () => {
  it('has the roots that others compute', () => {
    expect(hexOf(emptyHash())).to.equal('e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855')
    const tail = new TreeTail()
    const roots = LEAVES.map((leaf) => {
      tail.append([leafHash(Buffer.from(leaf, 'hex'))])
      return hexOf(tail.root())
    })
    expect(roots).to.deep.equal(ROOTS)
  })

  inFull.it('is the same however its entries came, and its tiles prove every entry and every older size', async () => {
    const random = mulberry32(SEED)
    const number = (below: number): number => Math.floor(random() * below)
    const leaves = Array.from({ length: 70_000 }, (_, at) => leafHash(Buffer.from(String(at))))
    const log = new MemoryLog()
    const heads: { size: number; root: Uint8Array }[] = []
    while (log.entries.length < leaves.length) {
      const from = log.entries.length
      log.append(Array.from({ length: 1 + number(9_000) }, (_, at) => Buffer.from(String(from + at))))
      heads.push({ size: log.tail.size, root: log.tail.root() })
      if (from < leaves.length) expect(hexOf(log.tail.root())).to.equal(hexOf(await log.tree.root(log.tail.size)))
    }
    const first = heads.find(({ size }) => size <= leaves.length)!
    expect(hexOf(first.root)).to.equal(hexOf(foldHashes(leaves.slice(0, first.size))))
    const last = heads.at(-1)!
    for (const head of heads) {
      const index = number(head.size)
      const proof = await log.tree.inclusion(index, head.size)
      const leaf = leafHash(log.entries[index]!)
      expect(isIncluded({ leaf, index, proof }, head), `${index} of ${head.size}`).to.equal(true)
      expect(isIncluded({ leaf, index: (index + 1) % head.size, proof }, head)).to.equal(head.size === 1)
      const growth = await log.tree.consistency(head.size, last.size)
      expect(isConsistent(head, last, growth), `${head.size} to ${last.size}`).to.equal(true)
      expect(isConsistent({ ...head, root: leaf }, last, growth)).to.equal(false)
    }
  })

  it('proves small trees whole, and no proof is good for another pair of sizes', async () => {
    const log = new MemoryLog()
    const heads = [{ size: 0, root: emptyHash() }]
    for (let size = 1; size <= 18; size++) {
      log.append([Buffer.from([size])])
      heads.push({ size, root: log.tail.root() })
    }
    for (const older of heads) {
      for (const newer of heads.slice(older.size)) {
        const proof = await log.tree.consistency(older.size, newer.size)
        expect(isConsistent(older, newer, proof), `${older.size} to ${newer.size}`).to.equal(true)
        const other = heads[newer.size + 1]
        if (older.size > 0 && other !== undefined) expect(isConsistent(older, other, proof)).to.equal(false)
        if (proof.length > 0) expect(isConsistent(older, newer, proof.slice(1))).to.equal(false)
        expect(isConsistent(older, newer, [...proof, emptyHash()])).to.equal(false)
      }
      for (let index = 0; index < older.size; index++) {
        const proof = await log.tree.inclusion(index, older.size)
        expect(isIncluded({ leaf: leafHash(Buffer.from([index + 1])), index, proof }, older)).to.equal(true)
        expect(isIncluded({ leaf: leafHash(Buffer.from([index])), index, proof }, older)).to.equal(false)
      }
    }
  })
})
