import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { hash, randomBytes } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inflateSync } from 'node:zlib'
import * as vectors from 'cctv-age'
import { formatIdentity, identityOf, parseIdentities } from '../../../node/base/age/age-keys.ts'
import { decrypt, encrypt } from '../../../node/base/age/age.ts'
import { inFull } from '../../helpers/in-full.ts'

const SIZES = [0, 1, 65_535, 65_536, 65_537, 131_072, 200_000]

describe('the age format', () => {
  const identity = identityOf()

  it('opens a file with any of its recipients, and with no other key', () => {
    const second = identityOf()
    for (const plain of SIZES.map((size) => randomBytes(size))) {
      const file = encrypt(plain, [identity.recipient, second.recipient])
      assert.ok(decrypt(file, [identityOf(), second]).equals(plain))
      assert.throws(() => decrypt(file, [identityOf()]), { code: 'E_FOLDER_KEY' })
    }
  })

  it('refuses a file with any flipped bit, and one that is cut short or extended', () => {
    const small = encrypt(Buffer.from('text'), [identity.recipient])
    for (let at = 0; at < small.length; at++) {
      const flipped = Buffer.from(small)
      flipped[at] ^= 1
      assert.throws(() => decrypt(flipped, [identity]), { code: /^E_FOLDER_(INVALID|KEY)$/ })
      assert.throws(() => decrypt(small.subarray(0, at), [identity]), { code: 'E_FOLDER_INVALID' })
    }
    const large = encrypt(Buffer.alloc(131_072), [identity.recipient])
    assert.throws(() => decrypt(large.subarray(0, -65_552), [identity]), { code: 'E_FOLDER_INVALID' })
    assert.throws(() => decrypt(Buffer.concat([large, Buffer.alloc(16)]), [identity]), { code: 'E_FOLDER_INVALID' })
  })

  it('reads a key among comments, and notices a typing mistake', () => {
    const text = formatIdentity(identity)
    assert.deepEqual(parseIdentities(`# mine\r\n ${text}\r\n`)[0].recipient, identity.recipient)
    const mistyped = text.slice(0, 30) + (text[30] === 'Q' ? 'P' : 'Q') + text.slice(31)
    for (const bad of ['', 'key', text.slice(0, -1), mistyped])
      assert.throws(() => parseIdentities(bad), { code: 'E_FOLDER_KEY' })
  })

  inFull.it('exchanges files with the stock age in both directions', async function () {
    if (spawnSync('age', ['--version']).error !== undefined) this.skip()
    const directory = await mkdtemp(join(tmpdir(), 'kairos-age-'))
    try {
      const key = join(directory, 'key')
      await writeFile(key, `${formatIdentity(identity)}\n`)
      for (const plain of SIZES.map((size) => randomBytes(size))) {
        assert.ok(execFileSync('age', ['-d', '-i', key], { input: encrypt(plain, [identity.recipient]) }).equals(plain))
        assert.ok(decrypt(execFileSync('age', ['-e', '-i', key], { input: plain }), [identity]).equals(plain))
      }
    } finally {
      await rm(directory, { recursive: true })
    }
  })

  inFull.it('agrees with the published test vectors for X25519', () => {
    let tried = 0
    for (const [name, vector] of Object.entries(vectors)) {
      const bytes = Buffer.from(vector)
      const end = bytes.indexOf('\n\n')
      const lines = bytes.toString('utf8', 0, end).split('\n')
      const fields = Object.fromEntries(lines.map((line) => line.split(': ')))
      if (fields.armored || fields.passphrase || !fields.identity?.startsWith('AGE-SECRET-KEY-1')) continue
      const file = fields.compressed ? inflateSync(bytes.subarray(end + 2)) : bytes.subarray(end + 2)
      const open = () => hash('sha256', decrypt(file, parseIdentities(fields.identity)))
      const code = fields.expect === 'no match' ? 'E_FOLDER_KEY' : 'E_FOLDER_INVALID'
      if (fields.expect === 'success') assert.equal(open(), fields.payload, name)
      else assert.throws(open, { code }, name)
      tried++
    }
    assert.ok(tried > 40, `only ${tried} vectors were found`)
  })
})
