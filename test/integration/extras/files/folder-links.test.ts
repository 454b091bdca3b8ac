import assert from 'node:assert/strict'
import { hash, randomBytes } from 'node:crypto'
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { chacha20poly1305 } from '@noble/ciphers/chacha.js'
import { openChunks } from '../../../../node/base/age/age-stream.ts'
import { RealCell } from '../../../helpers/cell/cell.ts'
import { askHttps, selfMadeHttps } from '../../../helpers/network/https.ts'
import { eventually } from '../../../helpers/processes.ts'

const FILM = randomBytes(4_000_000)
const PLANTED = 'zebra-quartz'
const open = (payload: Uint8Array, key: string) =>
  Buffer.concat(
    openChunks(payload, (nonce, sealed) => chacha20poly1305(Buffer.from(key, 'base64url'), nonce).decrypt(sealed)),
  )

// The light node desk owns the folder. The full nodes a, b and c have no key, and only b has a public port.
describe('a link to one file', function () {
  this.timeout(240_000)
  let cell: RealCell
  let site: Awaited<ReturnType<typeof selfMadeHttps>>
  const path = (...names: string[]) => cell.stage.path('Photos', ...names)
  const did = (...args: string[]) => cell.stage.did('desk', ['folder', ...args])
  const refusal = async (...args: string[]) => (await cell.stage.kairos('desk', ['folder', ...args])).stderr
  const link = async (...args: string[]) => (await did('link', 'photos', ...args)).trim()
  const ask = (url: string, part: string | number) => askHttps(site, `${new URL(url).pathname}/${part}`)
  const manifestOf = async (url: string) =>
    JSON.parse(String(open((await ask(url, 'manifest')).body, new URL(url).hash.slice(1))))
  async function download(url: string): Promise<Buffer> {
    const parts = (await manifestOf(url)).pieces.map(async ([key, , start], index) =>
      open((await ask(url, index)).body.subarray(start), key),
    )
    return Buffer.concat(await Promise.all(parts))
  }

  before(async () => {
    cell = await RealCell.of(3)
    const { stage } = cell
    site = await selfMadeHttps(stage.path('tls'))
    await cell.end('b')
    await cell.run('b', { env: site.env })
    await cell.acquainted()
    const ticket = (await stage.did('a', ['invite', '--role', 'light', '-q'])).trim()
    await stage.did('desk', ['join', ticket, '--name', 'desk', '--profile', 'test'])
    await stage.run('desk')
    await eventually('the cell answers', async () => (await stage.kairos('desk', ['pin', 'ls'])).code === 0)
    await mkdir(path('2025'), { recursive: true })
    await writeFile(path('2025', PLANTED), FILM)
    await writeFile(path('note'), 'first')
    await did('add', path())
  })
  afterEach(function () {
    cell.stage.tested(this.currentTest)
  })
  after(() => cell.close())

  it('gives the file and nothing else, also after the file is changed and the folder pruned', async () => {
    const url = await link(path('2025', PLANTED))
    assert.match(url, RegExp(`^${site.origin}/s/bafkrei\\w{52}#[\\w-]{43}$`))
    await writeFile(path('2025', PLANTED), 'cut')
    const { id } = JSON.parse(await did('status', 'photos', '--wait', '--json'))
    await cell.stage.did('b', ['folder', 'prune', id])
    for (const name of ['a', 'c', 'desk']) await cell.stage.did(name, ['repo', 'gc'])
    assert.equal(hash('sha256', await download(url)), hash('sha256', FILM))

    const [{ name, pieces }, other] = [await manifestOf(url), await link('note')]
    assert.equal(name, PLANTED)
    assert.equal((await ask(url, pieces.length)).status, 410)
    const foreign = (await ask(other, 0)).body.subarray(pieces[0][2])
    assert.throws(() => open(foreign, pieces[0][0]))
    assert.match(await did('links', 'photos'), RegExp(`desk .* note\n.* desk .* 2025/${PLANTED}`))
    await cell.stage.did('b', ['backup', '-o', cell.stage.path('backup')])
    const backup = await readFile(cell.stage.path('backup'))
    assert.ok(!backup.includes(PLANTED) && !backup.includes(url.slice(-43)))

    await did('unlink', 'photos', url)
    assert.deepEqual([(await ask(url, 'manifest')).status, (await ask(url, 0)).status], [410, 410])
    assert.equal(String(await download(other)), 'first')
  })

  it('ends with its file, and leaves the links to other files', async () => {
    const deep = ['gone', 'a'.repeat(200), 'b'.repeat(200)]
    await mkdir(path(...deep.slice(0, -1)), { recursive: true })
    for (const file of [path(...deep), path('stays')]) await writeFile(file, 'text')
    await writeFile(path('gone', 'short'), 'text')
    const [long, short, kept] = [await link(path(...deep)), await link('gone/short'), await link('stays')]
    const ends = (url: string) => eventually('the link ends', async () => (await ask(url, 0)).status === 410)
    await rm(path('gone', 'short'))
    await ends(short)
    assert.equal((await ask(long, 0)).status, 200)
    await rm(path('gone'), { recursive: true })
    await ends(long)
    assert.equal((await ask(kept, 0)).status, 200)
    await did('unlink', 'photos', kept)
  })

  it('shows the version that the person sees, or is refused', async () => {
    await writeFile(path('note'), 'second')
    assert.equal(String(await download(await link('note'))), 'second')
    await writeFile(path('cafe\u0301'), 'from a Mac')
    assert.equal(String(await download(await link('caf\u00e9'))), 'from a Mac')
    await did('pause', 'photos')
    await writeFile(path('note'), 'unsent')
    assert.match(await refusal('link', 'photos', 'note'), /on this device has not been synced yet/)
    await did('resume', 'photos')
    assert.match(await refusal('link', 'photos', '../tls/key.pem'), /has no file/)
    assert.match(await refusal('link', 'photos', '.'), /is a directory/)
    assert.match(await refusal('link', 'photos', 'note', '--for', '91d'), /--for.*is over 90 days/)
  })

  it('cannot be made with a token', async () => {
    const rights = ['--allow', 'folder.read', '--allow', 'folder.write']
    const token = (await cell.stage.did('a', ['token', 'create', 'all', ...rights, '-q'])).trim()
    const url = (await readFile(cell.stage.path('a', 'api'), 'utf8')).trim()
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
    const answer = await fetch(`${url}/api/v1/folders/photos/links`, {
      method: 'POST',
      headers,
      body: '{"path":"note"}',
    })
    assert.equal(answer.status, 403)
  })

  it('works and expires when the leader is lost, and is not served without a quorum', async () => {
    const url = await link('note')
    await download(url)
    if ((await cell.leader()) !== 'a') await cell.stage.did(await cell.leader(), ['cell', 'transfer', 'a'])
    await cell.end('a')
    await cell.leader()
    assert.equal(String(await download(url)), 'unsent')
    const brief = await link('note', '--for', '1s')
    await eventually('the link has expired', async () => (await ask(brief, 'manifest')).status === 410)
    await cell.end('c')
    await eventually('the link is not served', async () => (await ask(url, 'manifest')).status === 503)
  })
})
