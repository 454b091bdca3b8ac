import { open, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import type { UpdateDocument } from '../../node/extras/ops/update/routes.ts'
import { eventually, LONG_WORK, Stage, type RunningProcess } from '../helpers/processes.ts'
import { inDays, makeRelease, makeSigners, PROGRAMS } from '../helpers/update-releases.ts'
import { exec, GUEST_ADDRESS, HOST_ADDRESS, HOST_PORTS, IMAGES, LONGEST_BOOT_MS, Machine } from './machine.ts'

const FIRST = 'first/kairos-x64.raw'
const TEXT = 'Water the tomatoes.'
const READY = /^state +ready/m
/** The boot partition begins at 1 MiB and has 260 MiB. */
const FIRST_SLOT_AT = 261 * 2 ** 20

async function flipBit(file: string, position: number): Promise<void> {
  await using handle = await open(file, 'r+')
  const { buffer } = await handle.read(Buffer.alloc(1), 0, 1, position)
  await handle.write(Buffer.of(buffer.readUInt8() ^ 1), 0, 1, position)
}

const failureOf = (work: Promise<unknown>) => work.then(() => 'it succeeded', String)

describe('the appliance', () => {
  let machine: Machine
  let stage: Stage
  let others: RunningProcess[] = []
  let cid: string
  let peerId: string

  const run = (name: string) => stage.runApart(name, [], { env: { KAIROS_UPDATE_METHOD: 'launcher' } })
  const runOthers = async () => (others = await Promise.all(['one', 'two'].map(run)))
  const ownId = async () =>
    (JSON.parse(await machine.ssh('/usr/lib/appliance/ask /api/v1/id')) as { peerId: string }).peerId

  before(async () => {
    machine = new Machine('machine')
    stage = await Stage.open()
    const flags = (name: 'one' | 'two') =>
      `--name ${name} --profile test --listen /ip4/${HOST_ADDRESS}/tcp/${HOST_PORTS[name]}`.split(' ')
    await stage.did('one', ['init', ...flags('one')])
    const founder = await run('one')
    const invite = () => stage.kairos('one', ['invite', '--uses', '2', '-q']).then(({ stdout }) => stdout || undefined)
    const ticket = await eventually('a ticket', invite)
    await stage.did('two', ['join', ticket.trim(), ...flags('two')])
    others = [founder, await run('two')]
    await machine.writeImage(FIRST)
    await machine.allowOperator()
    await machine.putSetupFile('ticket', ticket)
    await machine.putSetupFile('name', 'cellar\r\n')
  })

  afterEach(function () {
    stage.tested(this.currentTest)
  })

  after(async () => {
    await machine.cutPower()
    await stage.close()
  })

  it('has at most 300 MB when it is compressed', async () => {
    expect((await stat(join(IMAGES, `${FIRST}.zst`))).size).to.be.at.most(300e6)
  })

  it('refuses an altered kernel', async () => {
    const kernel = 'kairos_0.1.0.efi'
    await machine.writeImage(FIRST, 'altered.raw')
    await machine.mtools('mcopy', [`::/EFI/Linux/${kernel}`, '.'], 'altered.raw')
    await flipBit(machine.path(kernel), 5e6)
    await machine.mtools('mcopy', ['-o', kernel, '::/EFI/Linux/'], 'altered.raw')
    await machine.powerOn({ disk: 'altered.raw' })
    expect(await machine.shows(/access denied|security violation|^state /im)).to.not.match(/^state /m)
  })

  it('refuses an altered root', async () => {
    await machine.cutPower()
    await machine.writeImage(FIRST, 'altered.raw')
    await flipBit(machine.path('altered.raw'), FIRST_SLOT_AT + 5e6)
    await machine.powerOn({ disk: 'altered.raw' })
    expect(await machine.shows(/is altered or damaged|^state /m)).to.include('is altered or damaged')
  })

  it('joins from a ticket on its first boot, and shows its address and state', async () => {
    await machine.powerOn()
    const shown = await machine.shows(READY)
    expect(shown).to.match(/^name +cellar\s/m)
    expect(shown).to.match(new RegExp(`^address +${GUEST_ADDRESS}`, 'm'))
    peerId = await ownId()
    expect(await stage.did('one', ['members', '--json'])).to.include(peerId)
  })

  it('has a read-only root, encrypted state, two slots and a TPM for the node', async () => {
    expect(await machine.ssh('findmnt -no FSTYPE,VFS-OPTIONS /')).to.match(/^erofs +ro,/)
    expect(await machine.ssh('lsblk -nro FSTYPE,PARTLABEL /dev/vda'))
      .to.include('crypto_LUKS kairos-state')
      .and.include('_empty')
    expect(await machine.ssh('tpm2_pcrread sha256:15')).to.match(/15: 0x0*[1-9A-F]/)
    expect(await machine.ssh('systemctl --failed --no-legend')).to.equal('')
  })

  it('holds a pin', async () => {
    await writeFile(stage.path('notes'), TEXT)
    cid = (await stage.did('one', ['add', '-Q', stage.path('notes')])).trim()
    const table = await stage.did(
      'one',
      ['pin', 'add', cid, '--replication', '3', '--wait', '--wait-limit', '3'],
      LONG_WORK,
    )
    expect(table).to.match(/^cellar +pinned/m)
  })

  it('leaves no ticket on the disk, and nothing of the pin in the clear', async () => {
    await machine.cutPower()
    expect(await machine.mtools('mdir', ['-b', '::/setup'])).to.not.include('ticket')
    const search = exec('grep', ['-caF', '-e', TEXT, '-e', peerId, machine.path('disk.raw')])
    expect(await search.catch((error: unknown) => error)).to.include({ stdout: '0\n' })
  })

  it('does not unlock its state with another TPM, and names the way back', async () => {
    await machine.powerOn({ tpm: 'other-tpm' })
    expect(await machine.shows(/join anew|^peer /m)).to.include('The TPM does not unlock the state')
  })

  it('still has the pin after a reboot, with no other node to ask, and ignores new setup files', async () => {
    await machine.cutPower()
    await Promise.all(others.map((node) => node.stop()))
    await machine.putSetupFile('name', 'thief')
    await machine.putSetupFile('authorized_keys', '# The operator could no longer log in with this file.')
    await machine.powerOn()
    expect(await machine.shows(/^state +not ready/m)).to.not.include('thief')
    expect(await machine.ssh(`kairos cat ${cid}`)).to.equal(TEXT)
    await runOthers()
    await machine.shows(READY)
  })

  it('refuses an invalid update, and a rollback with nothing to return to', async () => {
    expect(await failureOf(machine.ssh('appliance install /etc/motd'))).to.include('no whole system image')
    expect(await failureOf(machine.ssh('appliance rollback'))).to.include('no earlier version')
  })

  it('refuses an update that is older or not signed', async () => {
    const install = (version: string) => {
      const files = `kairos_${version}.efi kairos_${version}.root`
      return failureOf(machine.ssh(`echo x | tee ${files} && tar -c ${files} | appliance install /dev/stdin`))
    }
    expect(await install('0.0.9')).to.include('is not newer')
    expect(await install('9.0.0')).to.include('not signed with the Secure Boot key')
  })

  it('falls back from a bad update', async () => {
    await machine.ssh('appliance install /dev/stdin', join(IMAGES, 'bad/system-x64.tar'))
    await machine.shows(/Kairos 0\.2\.0 is on trial/)
    await machine.shows(/^Kairos 0\.1\.0/m)
    await machine.shows(READY)
    expect(await machine.ssh(`kairos cat ${cid}`)).to.equal(TEXT)
    expect(await machine.ssh('cat /state/failed-update.log')).to.include('Kairos 0.2.0')
  })

  it('takes a signed release with its cell, and drops the earlier version when that is confirmed', async () => {
    const image = join(IMAGES, 'good/system-x64.tar')
    const release = await makeRelease(await makeSigners(stage.path('keys')), '8.0.0', PROGRAMS.good, inDays(1), [image])
    for (const name of ['one', 'two']) await stage.did(name, ['update', 'trust', stage.path('keys/root.json')])
    const added = (await stage.did('one', ['add', '-r', '-Q', release], LONG_WORK)).trim()
    await stage.did('one', ['update', 'apply', added, '--ready-within', '20m'], LONG_WORK)
    await machine.shows(/Version 8\.0\.0 is marked as good/)
    const isKept = async () => {
      const { running } = JSON.parse(await machine.ssh('/usr/lib/appliance/ask /api/v1/update')) as UpdateDocument
      return running.version === '8.0.0' && !running.isOnTrial
    }
    await eventually('the end of the trial', isKept, LONGEST_BOOT_MS)
    expect(await ownId()).to.equal(peerId)
    await machine.cutPower()
    expect((await machine.mtools('mdir', ['-b', '::/EFI/Linux'])).trim()).to.equal('::/EFI/Linux/kairos_8.0.0.efi')
  })
})
