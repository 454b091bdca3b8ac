import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect } from 'chai'
import { afterTrial, beginTrial, endTrial, ownFormats } from '../../../../../node/base/host/trial.ts'
import { openDatabase, setVersion, versionOnDemand } from '../../../../../node/base/storage/database.ts'
import { section } from '../../../../../node/extras/ops/update/config.ts'
import { obstacleOf, packageAdvice, type InstallationFacts } from '../../../../../node/extras/ops/update/method.ts'
import { membership, mesh } from '../../../protocols/admission/fixtures.ts'

describe('a release on trial', () => {
  it('announces the version of the chain that the replaced program follows, until it is confirmed', async () => {
    const founded = await mesh()
    const node = membership(founded, founded.alpha)
    const newest = ownFormats()['chain']!
    const told = () => node.host.hello().chainVersion
    beginTrial({ chain: newest - 1 })
    const onTrial = told()
    await endTrial()
    expect(onTrial).to.equal(newest - 1)
    expect(told()).to.equal(newest)
  })

  it('gives a database a version on demand only when it is confirmed', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'kairos-trial-'))
    const open = (newestVersion: number) => openDatabase(join(directory, 'on-demand'), { onFatal() {}, newestVersion })
    try {
      beginTrial({ database: 1 })
      const tried = await open(2)
      expect(await versionOnDemand(tried, 2)()).to.equal(false)
      await tried.close()
      await (await open(1)).close()
      const database = await open(2)
      const mayWrite = versionOnDemand(database, 2)
      await endTrial()
      expect(await mayWrite()).to.equal(true)
      await database.close()
      expect((await open(1).catch((error) => error)).code).to.equal('E_DATA_VERSION')
    } finally {
      await endTrial()
      await rm(directory, { recursive: true })
    }
  })

  it('cannot raise the version of a database above what the replaced program reads, until it is confirmed', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'kairos-trial-'))
    const open = (newestVersion: number, name = 'state') =>
      openDatabase(join(directory, name), { onFatal() {}, newestVersion })
    try {
      await (await open(2)).close()
      beginTrial(ownFormats())
      const database = await open(3)
      await afterTrial(() => setVersion(database, 3))
      await setVersion(database, 2)
      expect((await setVersion(database, 3).catch((error) => error)).code).to.equal('E_UPDATE_TRIAL')
      const unopened = await open(2, 'unopened')
      expect((await setVersion(unopened, 2).catch((error) => error)).code).to.equal('E_UPDATE_TRIAL')
      await unopened.close()
      await endTrial()
      await database.close()
      expect((await open(2).catch((error) => error)).code).to.equal('E_DATA_VERSION')
    } finally {
      await endTrial()
      await rm(directory, { recursive: true })
    }
  })
})

describe('a node that cannot update itself', () => {
  const PLAIN = { isOwnProcess: true, needsPassphrase: false, isContainer: false, packageAdvice: undefined }
  const hint = (found: Partial<InstallationFacts>, config = {}) =>
    obstacleOf(section.parse(config), { ...PLAIN, ...found })?.hint

  it('says how to update instead', () => {
    expect(hint({})).to.equal(undefined)
    expect(hint({ isContainer: true })).to.include('from the new image')
    expect(hint({ packageAdvice: 'upgrade it with apt' })).to.include('upgrade it with apt')
    expect(hint({ isOwnProcess: false })).to.include('update that program')
    expect(hint({}, { method: 'off' })).to.include('by hand')
  })

  it('may be told to update anyway, but not if its key needs a passphrase', () => {
    expect(hint({ isContainer: true, packageAdvice: 'apt' }, { method: 'launcher' })).to.equal(undefined)
    for (const config of [{ method: 'launcher' }, { hook: '/hook', image: 'system.tar' }])
      expect(hint({ needsPassphrase: true }, config)).to.include('by hand')
  })

  it('knows its package manager by its place, or by the advice of its package', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'kairos-advice-'))
    const adviceIn = (place: string) => packageAdvice(pathToFileURL(join(place, 'package.json')))
    try {
      expect(await adviceIn('/nix/store/abc-kairos')).to.equal('upgrade the package with Nix')
      expect(await adviceIn('/usr/local/lib/node_modules/kairos-mesh')).to.equal(undefined)
      await writeFile(join(directory, 'installed-by'), 'Install the newer package.\n')
      expect(await adviceIn(directory)).to.equal('Install the newer package')
    } finally {
      await rm(directory, { recursive: true })
    }
  })
})
