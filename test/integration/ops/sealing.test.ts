import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { chmod, cp, open, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { createServer, type AddressInfo } from 'node:net'
import { join } from 'node:path'
import { expect } from 'chai'
import { resolvePaths } from '../../../node/base/config/paths.ts'
import { openDatabase } from '../../../node/base/storage/database.ts'
import { surroundingsOf } from '../../../node/extras/ops/update/method.ts'
import type { Ended } from '../../helpers/kairos.ts'
import { eventually, Stage } from '../../helpers/processes.ts'
import { SoftwareTpm } from '../../helpers/servers/swtpm.ts'

describe('a sealed node key', () => {
  let stage: Stage
  let tpm: SoftwareTpm
  let backup: string
  const broker = createServer((socket) => socket.destroy())
  const keyFile = () => stage.path('one', 'node.key')
  const seal = (...flags: string[]) => stage.kairos('one', ['key', 'seal', '--backup', backup, ...flags])
  const sealWithTpm = () => stage.did('one', ['key', 'seal', '--backup', backup, '--tpm', tpm.name])
  const runOnce = async () => expect((await (await stage.run('one')).stop()).code).to.equal(0)
  const copy = (to: string) => cp(stage.path('one'), stage.path(to), { recursive: true })
  const counters = async () => (await tpm.tool('getcap', 'handles-nv-index')).match(/0x/g)?.length ?? 0

  function expectRefused({ code, stderr }: Ended, says: RegExp, exit = 4): void {
    expect(stderr).to.match(says)
    expect(code).to.equal(exit)
  }

  async function isOnDisk(secret: string | Uint8Array): Promise<boolean> {
    const entries = await readdir(stage.path('one'), { recursive: true, withFileTypes: true })
    const files = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name))
    // The database compresses its tables, which now and then joins the first or last bytes to their neighbours.
    const middle = Buffer.from(secret).subarray(4, -4)
    return (await Promise.all(files.map((file) => readFile(file)))).some((bytes) => bytes.includes(middle))
  }

  before(() => once(broker.listen(0, '127.0.0.1'), 'listening'))
  after(() => void broker.close())
  beforeEach(async () => {
    stage = await Stage.open()
    tpm = await SoftwareTpm.start(stage.path('tpm'))
    backup = stage.path('key.backup')
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.did('one', ['key', 'export', '-o', backup])
  })
  afterEach(async () => {
    await stage.stopAllBut([])
    await tpm.powerOff()
    await stage.close()
  })

  it('demands a backup of this very key, outside the directory', async () => {
    const before = await readFile(keyFile(), 'utf8')
    expectRefused(await stage.kairos('one', ['key', 'seal', '--tpm', tpm.name]), /only after a backup/, 128)
    expectRefused(await seal('--tpm', 'other:name'), /Give a name such as/, 128)
    await cp(backup, stage.path('one', 'forgotten'))
    expectRefused(await seal('--tpm', tpm.name), /forgotten holds the key unencrypted/, 3)
    backup = keyFile()
    expectRefused(await seal('--tpm', tpm.name), /lies in the node’s directory/, 3)
    await stage.did('two', ['init', '--profile', 'test'])
    backup = stage.path('two', 'node.key')
    expectRefused(await seal('--tpm', tpm.name), /E_BACKUP_FOREIGN/, 4)
    expect(await readFile(keyFile(), 'utf8')).to.equal(before)
    expect(await counters()).to.equal(0)
  })

  it('leaves no secret on the disk, and works with backups, doctor and export', async () => {
    // The database compresses its tables, and would replace four hex digits that it has seen before.
    const password = randomBytes(16).toString('base64url')
    const { port } = broker.address() as AddressInfo
    const node = await stage.run('one')
    await stage.did('one', [
      'signal',
      'add',
      'grid',
      '--level',
      '--mqtt',
      `mqtt://user:${password}@127.0.0.1:${port}/grid`,
    ])
    expectRefused(await seal('--tpm', tpm.name), /E_LOCKED/)
    await node.stop()
    const database = await openDatabase(stage.path('one', 'db'), { onFatal: () => undefined })
    const sessionKey = (await database.sublevel('feature-page').get('key'))!
    await database.close()
    const exported = await readFile(backup, 'utf8')
    const secrets = [password, sessionKey, exported.split('\n')[1]!]
    expect(await Promise.all(secrets.map(isOnDisk))).to.deep.equal([true, true, true])

    await sealWithTpm()
    const sealed = await stage.run('one')
    expect(await stage.did('one', ['signal', 'ls'])).to.include('grid')
    expect(await stage.did('one', ['key', 'export'])).to.equal(exported)
    expect((await stage.kairos('one', ['doctor', '--all'])).stdout).to.include('sealed with the TPM')
    const args = ['backup', '--secrets', '-o', stage.path('one.backup')]
    await eventually('a backup', async () => (await stage.kairos('one', args)).code === 0)
    const plain = await stage.kairos('one', ['backup', '-o', stage.path('plain.backup')])
    expectRefused(plain, /sealed with a TPM[^]*--secrets[^]*--no-secrets/)
    await sealed.stop()
    await cp(stage.path('one.backup'), stage.path('one', 'nightly'))
    expectRefused(await seal('--tpm', tpm.name), /nightly holds the key unencrypted/, 3)
    await rm(stage.path('one', 'nightly'))
    expect(await Promise.all(secrets.map(isOnDisk))).to.deep.equal([false, false, false])
    expect(await surroundingsOf(resolvePaths({ path: stage.path('one') }))).to.include({ needsPassphrase: false })

    await tpm.powerOff()
    await stage.did('new', ['restore', stage.path('one.backup')])
    await stage.run('new')
    expect(await stage.did('new', ['signal', 'ls'])).to.include('grid')
    await stage.did('one', ['key', 'unseal', '--backup', stage.path('one.backup')])
    expect(await Promise.all(secrets.map(isOnDisk))).to.deep.equal([true, true, true])
  })

  it('overwrites the old key file, and keeps its registers when it is sealed anew', async () => {
    await chmod(keyFile(), 0o400)
    await writeFile(`${keyFile()}.1.tmp`, '')
    const old = await open(keyFile())
    expect((await seal('--tpm', tpm.name, '--pcrs', '4,7')).code).to.equal(0)
    expect(await old.readFile('utf8').finally(() => old.close())).to.match(/^\0+$/)
    expect(await sealWithTpm()).to.include('PCR 4,7')
  })

  it('stays shut under a changed measurement and in another TPM, and names the way back', async () => {
    await sealWithTpm()
    const before = await readFile(keyFile(), 'utf8')
    await tpm.measure(7)
    expectRefused(await stage.refusal('one'), /PCR 7 has changed[^]*key unseal --backup/)
    expect((await stage.kairos('one', ['doctor', '--all'])).stdout).to.include('E_KEY_SEALED')
    expect(await readFile(keyFile(), 'utf8')).to.equal(before)
    await sealWithTpm()
    expect(await counters()).to.equal(1)
    await runOnce()

    await tpm.powerOff()
    expectRefused(await stage.refusal('one'), /E_TPM_UNAVAILABLE/, 2)
    await tpm.replace()
    await tpm.measure(7)
    expectRefused(await stage.refusal('one'), /another TPM[^]*key unseal --backup/)
    await sealWithTpm()
    await stage.did('one', ['key', 'unseal'])
    expect(await readFile(keyFile(), 'utf8')).to.equal(await readFile(backup, 'utf8'))
    expect(await counters()).to.equal(0)
  })

  it('refuses a directory that was put back, until a restore', async () => {
    await sealWithTpm()
    await copy('before')
    const node = await stage.run('one')
    const args = ['backup', '--no-secrets', '-o', stage.path('one.backup')]
    await eventually('a backup', async () => (await stage.kairos('one', args)).code === 0)
    expectRefused(await stage.refusal('before'), /E_KEY_ROLLBACK/)
    const whileRunning = await readFile(keyFile(), 'utf8')
    await node.stop()
    await writeFile(keyFile(), whileRunning)
    expectRefused(await stage.refusal('one'), /E_KEY_ROLLBACK/)
    await writeFile(keyFile(), whileRunning.replace(/"value":\d+/, '"value":99'))
    expectRefused(await stage.refusal('one'), /E_KEY_ROLLBACK/)
    expectRefused(await stage.kairos('one', ['key', 'unseal']), /E_KEY_ROLLBACK/)
    expectRefused(await seal('--tpm', tpm.name), /E_KEY_ROLLBACK/)

    await stage.did('one', ['restore', stage.path('one.backup'), '--yes'])
    await runOnce()
    await stage.did('before', ['key', 'unseal', '--force'])
  })

  it('starts after power cuts, also between the write of the file and the step of the counter', async () => {
    await sealWithTpm()
    await (await stage.runApart('one')).stop('SIGKILL')
    // The TPM locks itself after three guesses, and may count each power cut as one.
    for (let cut = 0; cut < 4; cut++) {
      await tpm.reboot()
      await stage.did('one', ['key', 'export'])
    }
    await cp(stage.path('tpm', 'state'), stage.path('uncounted'), { recursive: true })
    await runOnce()
    await tpm.powerOff()
    await cp(stage.path('uncounted'), stage.path('tpm', 'state'), { recursive: true })
    await tpm.powerOn()
    await copy('before')
    await runOnce()
    expectRefused(await stage.refusal('before'), /E_KEY_ROLLBACK/)
  })

  it('opens with its passphrase alone, and then refuses unattended updates', async () => {
    const env = { KAIROS_PASSPHRASE_FILE: '-' }
    const input = 'five words make a passphrase\n'
    const args = ['key', 'seal', '--passphrase', '--backup', backup]
    expectRefused(await stage.kairos('one', args, { env, input: 'short' }), /fewer than 12/, 3)
    await stage.did('one', args, { env, input })
    expect(await stage.json('one', ['key', 'show'])).to.include({ sealed: 'passphrase' })
    expectRefused(await stage.kairos('one', ['key', 'export']), /no terminal[^]*KAIROS_PASSPHRASE_FILE/)
    expectRefused(await stage.kairos('one', ['key', 'unseal'], { env, input: 'another one' }), /does not open/)

    const node = await stage.runApart('one', [], { env, input })
    expect(await stage.did('one', ['update', 'status'])).to.include('needs a passphrase')
    const backUp = ['backup', '-o', stage.path('sealed.backup')]
    expectRefused(await stage.kairos('one', backUp), /no terminal[^]*KAIROS_PASSPHRASE_FILE[^]*--no-secrets/)
    await eventually('a backup', async () => (await stage.kairos('one', backUp, { env, input })).code === 0)
    await node.stop()
    const secret = (await readFile(backup, 'utf8')).trim().split('\n').at(-1)!
    expect((await readFile(stage.path('sealed.backup'))).includes(secret)).to.equal(false)
    expect(await stage.json('new', ['restore', stage.path('sealed.backup')])).to.include({ isNewMesh: false })
    expect(await stage.did('new', ['key', 'export'], { env, input })).to.include(secret)
    expect(await stage.json('new', ['key', 'show'])).to.include({ sealed: 'passphrase' })
    await rm(backup)
    await stage.did('one', ['key', 'unseal'], { env, input })
    await runOnce()
  })

  it('hands the pipe of its passphrase on to an installed release', async () => {
    const [launcher, release] = [stage.path('launcher.mjs'), stage.path('release.cjs')]
    await writeFile(release, `console.log(require('fs').readFileSync(process.env.KAIROS_PASSPHRASE_FILE, 'utf8'))`)
    await writeFile(
      launcher,
      `import { become, Children } from '${new URL('../../../node/extras/ops/update/child.ts', import.meta.url)}'
      const program = { bin: ${JSON.stringify(release)} }
      become(program)
      await new Children(false).run(program)`,
    )
    const line = 'KAIROS_PASSPHRASE_FILE=<(echo some words) "$0" "$1"'
    expect(execFileSync('bash', ['-c', line, process.execPath, launcher], { encoding: 'utf8' })).to.include(
      'some words',
    )
  })
})
