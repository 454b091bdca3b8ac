import { execFileSync } from 'node:child_process'
import { createReadStream, existsSync } from 'node:fs'
import { appendFile, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { mock } from 'node:test'
import { gzipSync } from 'node:zlib'
import { expect } from 'chai'
import { openKeys, signRelease, type Signers } from '../../../../../bootstrap/release/sign.ts'
import { writeTar, type TarEntry } from '../../../../../node/files/content/tar/write.ts'
import { section } from '../../../../../node/extras/ops/update/config.ts'
import { readRoot } from '../../../../../node/extras/ops/update/root.ts'
import { Releases, type StageRequest } from '../../../../../node/extras/ops/update/stage.ts'
import { Trust } from '../../../../../node/extras/ops/update/trust.ts'
import { CodedError } from '../../../../../protocols/shared/errors.ts'
import { inFull } from '../../../../helpers/in-full.ts'
import { inDays, makeRelease, makeSigners } from '../../../../helpers/update-releases.ts'

describe('the releases in a node’s directory', () => {
  let folder: string
  let signers: Signers
  let releases: Releases
  let anchor: StageRequest['anchor']

  const anchorOf = async ({ directory }: Signers) =>
    readRoot(await readFile(join(directory, 'root.json'), 'utf8')).anchor

  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'kairos-releases-'))
    signers = await makeSigners(join(folder, 'keys'))
    anchor = await anchorOf(signers)
    releases = new Releases(join(folder, 'node'))
    await mkdir(join(folder, 'node/update'), { recursive: true, mode: 0o700 })
  })
  afterEach(() => rm(folder, { recursive: true }))

  function stage(release: string, other: Partial<StageRequest> = {}): Promise<string> {
    async function* read(path: string) {
      if (!existsSync(join(release, path))) throw new CodedError('E_PATH_NOT_FOUND', path)
      yield* createReadStream(join(release, path))
    }
    const { signal } = new AbortController()
    return releases.stage({ cid: 'one', read, anchor, image: undefined, accept() {}, signal, ...other })
  }

  async function refused(release: string, other?: Partial<StageRequest>): Promise<string> {
    const files = () => readdir(join(folder, 'node'), { recursive: true })
    const before = await files()
    const error = await stage(release, other).catch((thrown) => thrown)
    expect(await files()).to.deep.equal(before)
    return `${error.code}: ${error.message}`
  }

  inFull.it('unpacks a release that enough keys have signed', async () => {
    const release = await makeRelease({ ...signers, keys: signers.keys.slice(1) }, '1.2.0', 'program')
    expect(await stage(release)).to.equal('1.2.0')
    expect(await readFile(join(folder, 'node/update/releases/one/node/bin.js'), 'utf8')).to.equal('program')
    await releases.prune(() => ['two'])
    expect(await readdir(join(folder, 'node/update/releases'))).to.deep.equal([])
  })

  it('refuses a release that has expired', async () => {
    expect(await refused(await makeRelease(signers, '1.2.0', '', inDays(-1)))).to.match(
      /^E_UPDATE_RELEASE.*has expired/,
    )
  })

  it('refuses a release that has expired by a later time than the machine shows', async () => {
    expect(await refused(await makeRelease(signers, '1.2.0'), { now: inDays(2).getTime() })).to.include('has expired')
  })

  it('refuses a release that too few keys have signed', async () => {
    const release = await makeRelease({ ...signers, keys: [signers.keys[0]!, signers.keys[0]!] }, '1.2.0')
    expect(await refused(release)).to.match(/^E_UPDATE_RELEASE.*too few.*1\/2 keys/)
  })

  it('refuses a release of another root', async () => {
    const release = await makeRelease(await makeSigners(join(folder, 'other')), '1.2.0')
    expect(await refused(release)).to.match(/^E_UPDATE_RELEASE.*another root/)
  })

  for (const file of [
    'targets/kairos.tar.gz',
    'metadata/targets.json',
    'metadata/snapshot.json',
    'metadata/timestamp.json',
  ])
    it(`refuses a release whose ${file} is altered, longer or missing`, async () => {
      const release = await makeRelease(signers, '1.2.0')
      const [path, bytes] = [join(release, file), await readFile(join(release, file))]
      const altered = Buffer.from(bytes)
      altered[file.endsWith('.json') ? bytes.indexOf('"expires": "2') + 12 : 20]! ^= 1
      await writeFile(path, altered)
      expect(await refused(release)).to.match(/^E_UPDATE_RELEASE.*altered/)
      await writeFile(path, bytes)
      await appendFile(path, 'x'.repeat(20_000))
      expect(await refused(release)).to.match(/^E_UPDATE_RELEASE.*altered/)
      await rm(path)
      expect(await refused(release)).to.match(/^E_UPDATE_RELEASE.*it has no /)
    })

  it('does not blame a release whose blocks cannot be fetched', async () => {
    const read = () => {
      throw new CodedError('E_CONTENT_NOT_FOUND', 'no peer has it')
    }
    expect(await refused('', { read })).to.match(/^E_CONTENT_NOT_FOUND/)
  })

  inFull.it('moves to a root that the earlier keys have signed, and then refuses those keys', async () => {
    const next = await makeSigners(join(folder, 'next'), signers.directory)
    expect(await stage(await makeRelease(next, '1.2.0'))).to.equal('1.2.0')
    expect(await refused(await makeRelease(signers, '1.3.0'), { cid: 'two' })).to.match(/too few/)
  })

  for (const fault of ['is not newer', 'has expired', 'metadata/timestamp.json', 'targets/kairos.tar.gz'])
    it(`keeps the new root of a release that ${fault.includes('/') ? `lacks ${fault}` : fault}`, async () => {
      const next = await makeSigners(join(folder, 'next'), signers.directory)
      const release = await makeRelease(next, '1.2.0', '', inDays(fault === 'has expired' ? -1 : 1))
      await rm(join(release, fault), { force: true })
      const accept = () => {
        if (fault === 'is not newer') throw new CodedError('E_UPDATE_RELEASE', fault)
      }
      expect(await stage(release, { accept }).catch((error) => error.code)).to.equal('E_UPDATE_RELEASE')
      const trust = await Trust.open(join(folder, 'node'), section.parse({}))
      await trust.choose(anchor, await readFile(join(signers.directory, 'root.json'), 'utf8'))
      expect(await trust.newest()).to.include({ version: 2 })
      expect(await refused(await makeRelease(signers, '1.3.0'))).to.match(/too few/)
    })

  inFull.it('refuses metadata older than those it has verified, until the keys are replaced', async () => {
    const now = Date.now()
    const signedAt = (seconds: number, version: string, by = signers) => {
      const clock = mock.method(Date, 'now', () => now + seconds * 1000)
      return makeRelease(by, version).finally(() => clock.mock.restore())
    }
    const first = await signedAt(0, '1.1.0')
    await stage(first)
    await stage(await signedAt(20, '1.2.0'), { cid: 'two' })
    expect(await stage(await signedAt(20, '1.2.1'), { cid: 'same' })).to.equal('1.2.1')
    expect(await stage(first), 'a release that is unpacked').to.equal('1.1.0')
    expect(await refused(await signedAt(10, '1.3.0'), { cid: 'three' })).to.match(/must be signed again/)
    const next = await makeSigners(join(folder, 'next'), signers.directory)
    expect(await stage(await signedAt(10, '1.3.0', next), { cid: 'three' })).to.equal('1.3.0')
  })

  it('hides the private keys from git, also those that an earlier release made', async () => {
    const git = (...args: string[]) => execFileSync('git', ['-C', folder, ...args], { encoding: 'utf8' })
    git('init', '-q')
    expect(git('add', '-An')).to.include('root.json').and.not.include('.pem')
    await rm(join(signers.directory, '.gitignore'))
    await openKeys(signers.directory)
    expect(git('add', '-An')).to.not.include('.pem')
  })

  it('takes the root of its cell only if its owner allows that, and then only the first one', async () => {
    const other = await anchorOf(await makeSigners(join(folder, 'other')))
    const open = (config: object) => Trust.open(join(folder, 'node'), section.parse(config))
    for (const config of [{}, { hook: '/hook', remote_trust: false }])
      expect((await (await open(config)).require(anchor).catch((error) => error)).code).to.equal('E_UPDATE_UNTRUSTED')
    expect(await (await open({ hook: '/hook' })).require(anchor)).to.deep.equal(anchor)
    expect(await (await open({ remote_trust: true })).require(other)).to.deep.equal(anchor)
  })

  inFull.it('refuses a signed archive that leads out of its directory, is damaged or grows too much', async () => {
    const outside = join(folder, 'outside')
    await mkdir(outside)
    const file = (path: string, size = 0): TarEntry => ({
      path,
      type: 'file',
      size,
      content: Readable.from([new Uint8Array(size)]),
    })
    const link = (path: string): TarEntry => ({ path, type: 'symlink', size: 0, link: outside })
    const archives = [
      [file('kairos/../../escaped')],
      [link('kairos/out'), file('kairos/out/escaped')],
      [link('kairos/out'), link('kairos/out/escaped')],
      [file('kairos/twice'), file('kairos/twice')],
      [file('kairos/large', 5 * 2 ** 20)],
    ]
    for (const [at, entries] of archives.entries()) {
      const [archive, out] = [join(folder, 'kairos.tar.gz'), join(folder, `release-${at}`)]
      const top: TarEntry = { path: 'kairos', type: 'directory', size: 0 }
      await writeFile(archive, gzipSync(await buffer(writeTar(Readable.from([top, ...entries])))))
      await signRelease({ signers, version: '1.2.0', files: [archive], expires: inDays(1), out })
      expect(await refused(out)).to.match(/^E_UPDATE_RELEASE.*(cannot be unpacked|unpacks to more than)/)
      expect(await readdir(outside)).to.deep.equal([])
    }
  })

  it('stores the image of an appliance as it is, and names an image that the release lacks', async () => {
    const [image, out] = [join(folder, 'system-x64.tar'), join(folder, 'release')]
    await writeFile(image, 'system')
    await signRelease({ signers, version: '1.2.0', files: [image], expires: inDays(1), out })
    expect(await refused(out, { image: 'system-arm64.tar' })).to.include('it has no system-arm64.tar')
    await stage(out, { image: 'system-x64.tar' })
    expect(await readFile(join(folder, 'node/update/releases/one/system-x64.tar'), 'utf8')).to.equal('system')
  })

  it('is not signed with fewer keys than the root demands', async () => {
    for (const name of ['key-1.pem', 'key-3.pem']) await rm(join(signers.directory, name))
    expect((await openKeys(signers.directory).catch((error) => error)).message).to.include('holds 1 of the root’s keys')
  })

  it('takes no file for a root that its own keys have not signed', async () => {
    const text = await readFile(join(signers.directory, 'root.json'), 'utf8')
    for (const bad of ['', 'null', '{}', text.replaceAll('"threshold": 2', '"threshold": 1')])
      expect(() => readRoot(bad)).to.throw('not a root of trust')
  })
})
