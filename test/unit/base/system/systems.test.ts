import { expect } from 'chai'
import { mkdir, mkdtemp, open, readFile, rm, writeFile } from 'node:fs/promises'
import { homedir, tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { acquireLock, lockHolder } from '../../../../node/base/storage/lock.ts'
import { readAccess, restrictToUser } from '../../../../node/base/system/access-lists.ts'
import { openBeacon } from '../../../../node/base/system/beacon.ts'
import { isBadOnWindows, typedPath } from '../../../../node/base/system/names.ts'
import { findOpenFile } from '../../../../node/base/system/output.ts'
import { takeProof, withProof } from '../../../../node/extras/ops/update/local-proof.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { needs } from '../../../helpers/systems.ts'

describe('what differs between systems', () => {
  let directory: string
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'kairos-systems-'))
  })
  afterEach(() => rm(directory, { recursive: true }))

  it('refuses on Windows only the names that it forbids or could take for others', () => {
    const good = ['IMG_0001~2.jpg', 'a~1.jpeg', 'a~b.txt', 'v1.2~3', '~$a.doc', 'console', 'café 🙂', '.profile']
    const bad = [
      'KAIROS~1',
      'progra~1.txt',
      'AB12CD~9',
      'a\u0001',
      'a\tb',
      'a:b',
      'a.',
      'a ',
      'NUL.txt',
      'com¹',
      'CONIN$',
    ]
    expect(good.filter(isBadOnWindows)).to.deep.equal([])
    expect(bad.filter(isBadOnWindows)).to.deep.equal(bad)
  })

  it('expands a tilde that the shell has left', () => {
    expect(typedPath('~/Photos')).to.equal(join(homedir(), 'Photos'))
    for (const path of ['~x', './~/Photos']) expect(typedPath(path)).to.equal(resolve(path))
  })

  it('finds an open file by its device and inode', async () => {
    for (const name of ['folder/deep', 'other']) await mkdir(join(directory, name), { recursive: true })
    const file = await open(join(directory, 'folder/deep/key'), 'w')
    try {
      expect(await findOpenFile(file.fd, [join(directory, 'folder')])).to.equal(join(directory, 'folder/deep/key'))
      expect(await findOpenFile(file.fd, [join(directory, 'other')])).to.equal(undefined)
    } finally {
      await file.close()
    }
  })

  it('frees a lock whose beacon is dark, although its process id is in use', async () => {
    const [file, beacon] = [join(directory, 'lock'), (await openBeacon(directory))!]
    await writeFile(file, `${process.pid} beacon ${beacon.address}`)
    expect(await acquireLock(file).catch((error) => error.code)).to.equal('E_LOCKED')
    beacon.close()
    expect(await lockHolder(file)).to.equal(undefined)
    await (await acquireLock(file)).release()
  })

  it('takes a proof of local access once, and only for its root of trust', async () => {
    expect(await takeProof(directory, 'root')).to.equal(false)
    const taken = await withProof(directory, 'root', async () => [
      await takeProof(directory, 'another'),
      await takeProof(directory, 'root'),
      await takeProof(directory, 'root'),
    ])
    expect(taken).to.deep.equal([false, true, false])
  })

  inFull.it('sets and reads access lists by the ids of accounts', async function () {
    needs(this, 'POSIX')
    const user = 'S-1-5-21-1-2-3-1001'
    const tool = (name: string, text: string) =>
      writeFile(join(directory, 'System32', `${name}.exe`), `#!/bin/sh\n${text}`, { mode: 0o755 })
    await mkdir(join(directory, 'System32'))
    await tool('whoami', `printf '"pc\\\\zoe","${user}"\\r\\n'`)
    await tool('icacls', 'if [ "$2" = /save ]; then cp "$1" "$3"; else echo "$@" >"$1"; fi')
    const [env, path] = [{ ...process.env, SystemRoot: directory }, join(directory, 'node')]
    await restrictToUser(path, env)
    expect(await readFile(path, 'utf8')).to.contain(`/inheritance:r /grant:r *${user}:(OI)(CI)F`)
    const strangers = async (list: string) => {
      await writeFile(path, `node\r\n${list}\r\n`, 'utf16le')
      return (await readAccess(path, env))?.strangers
    }
    expect(await strangers(`D:PAI(A;OICI;FA;;;BA)(A;OICI;FA;;;SY)(A;OICI;FA;;;${user})(D;;FA;;;BG)`)).to.deep.equal([])
    expect(await strangers('D:AI(A;ID;FA;;;SY)(A;OICIID;0x1200a9;;;BU)(A;ID;0x1301bf;;;AU)')).to.deep.equal([
      'BU',
      'AU',
    ])
    expect(await strangers('D:NO_ACCESS_CONTROL')).to.deep.equal(['WD'])
    expect(await strangers('')).to.equal(undefined)
  })
})
