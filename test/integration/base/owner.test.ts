import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, chownSync, lstatSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { BIN } from '../../helpers/kairos.ts'
import { Stage } from '../../helpers/processes.ts'
import { needs } from '../../helpers/systems.ts'

const USER = 65_534

describe('commands that root types for the node of another user', () => {
  let stage: Stage
  const findRootFiles = (node: string) =>
    readdirSync(stage.path(node), { recursive: true }).filter((name) => lstatSync(stage.path(node, name)).uid !== USER)
  /** A checkout may lie where no other user can read it, and then the commands must refuse. */
  const isReadable = () => spawnSync('test', ['-r', BIN], { uid: USER, gid: USER, cwd: '/' }).status === 0

  before(async function () {
    needs(this, 'POSIX')
    if (process.geteuid!() !== 0) this.skip()
    stage = await Stage.open(BIN)
    chmodSync(stage.path(), 0o755)
    for (const node of ['a', 'b']) {
      mkdirSync(stage.path(node), { mode: 0o700 })
      chownSync(stage.path(node), USER, 0)
    }
  })
  after(() => stage?.close())

  it('leave every file to that user, and still read the files and pipes that only root can read', async () => {
    const first = await stage.kairos('a', ['init', '--profile', 'test'])
    if (!isReadable()) return assert.deepEqual([first.code, readdirSync(stage.path('a'))], [6, []])
    assert.match(first.stderr, /runs as the user/)
    await stage.did('a', ['config', 'set', 'logging.level', 'warn'])
    const node = await stage.runApart('a')
    const backup = stage.path('backup')
    await stage.did('a', ['backup', '-o', backup])
    await node.stop('SIGKILL')
    await stage.did('a', ['cell', 'recover', '--yes'])
    writeFileSync(stage.path('passphrase'), 'a long and secret phrase', { mode: 0o600 })
    const env = { KAIROS_PASSPHRASE_FILE: stage.path('passphrase') }
    await stage.did('a', ['key', 'seal', '--passphrase', '--backup', backup], { env })
    await stage.did('b', ['restore', backup])
    const pipe = stage.path('pipe')
    execFileSync('mkfifo', ['-m', '600', pipe])
    await Promise.all([stage.did('b', ['restore', pipe, '--yes']), writeFile(pipe, readFileSync(backup))])
    assert.deepEqual([findRootFiles('a'), findRootFiles('b'), lstatSync(backup).uid], [[], [], 0])
  })

  it('are refused in a program that embeds the node', async () => {
    await assert.rejects(stage.run('b'), { code: 'E_STORAGE_UNWRITABLE', message: /belongs to the user/ })
    assert.deepEqual(findRootFiles('b'), [])
  })
})
