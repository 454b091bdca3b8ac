import { execFile, spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { formatVerifierKey, parseCheckpoint, parseVerifierKey, wordOf } from '../../consensus/tlog/index.ts'
import type { JournalHead } from '../../node/records/journal/schemas.ts'
import type { LogRow } from '../../node/records/witness/schemas.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { freePort } from '../helpers/ports.ts'
import { eventually } from '../helpers/processes.ts'
import { Signer } from '../helpers/sensing/signed-log.ts'
import { install } from './go.ts'

const run = promisify(execFile)
const TESSERA = 'github.com/transparency-dev/tessera/cmd/examples/posix-oneshot@v1.0.2'
const TORCHWOOD = ['litewitness', 'witnessctl'].map((name) => `filippo.io/torchwood/cmd/${name}@v0.9.0`)

describe('witnesses and logs of others', function () {
  // The first run compiles litewitness with SQLite, which takes minutes on two cores.
  this.timeout(900_000)
  let mesh: Operators
  const path = (...names: string[]): string => mesh.stage.path(...names)
  before(async () => {
    mesh = await Operators.open()
    await mesh.found(['one'])
    await mesh.run('one')
    await mesh.join('witness', 'one', 'witness')
  })
  const children: ChildProcess[] = []
  after(async () => {
    for (const child of children) child.kill()
    await mesh.close()
  })

  it('a log of Tessera publishes only what our witness has signed', async () => {
    await install(TESSERA, path('bin'))
    const log = new Signer('example.com/tessera')
    await mesh.run('witness', { KAIROS_WITNESS_LOGS: formatVerifierKey(log.key) })
    const key = (await mesh.stage.did('witness', ['witness', 'key'])).trim()
    const url = (await readFile(path('witness', 'api'), 'utf8')).trim()
    await writeFile(path('policy'), `witness w ${key} ${url}/witness\nquorum w\n`)
    await writeFile(path('secret'), log.secret)
    const flags = [
      '--storage_dir',
      path('log'),
      '--private_key',
      path('secret'),
      '--witness_policy_file',
      path('policy'),
    ]
    for (const size of [3, 6]) {
      await mkdir(path(`entries-${size}`))
      for (const name of ['a', 'b', 'c']) await writeFile(path(`entries-${size}`, name), `${name} ${size}`)
      await run(path('bin', 'posix-oneshot'), [...flags, '--entries', path(`entries-${size}`, '*')])
      const checkpoint = parseCheckpoint(await readFile(path('log', 'checkpoint'), 'utf8'))!
      expect(checkpoint).to.include({ origin: log.key.name, size })
      expect(wordOf(checkpoint.note, parseVerifierKey(key)!)).to.have.property('seconds')
      const row = JSON.parse((await mesh.stage.did('witness', ['witness', 'ls', '--json'])).trim().split('\n').at(-1)!)
      expect(row as LogRow).to.include({ origin: log.key.name, size, state: 'whole' })
    }
  })
  /** @returns its verifier key, once it listens */
  const startLitewitness = async (name: string, listen: string): Promise<string> => {
    await Promise.all(TORCHWOOD.map((program) => install(program, path('bin'))))
    await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path('ssh')]).catch((cause: unknown) => {
      throw new Error('litewitness signs by ssh-agent: install OpenSSH', { cause })
    })
    const [, fingerprint = ''] = (await run('ssh-keygen', ['-lf', path('ssh')])).stdout.split(' ')
    const agent = spawn('ssh-agent', ['-D', '-a', path('agent')])
    children.push(agent)
    await once(agent.stdout, 'data')
    await run('ssh-add', ['-q', path('ssh')], { env: { ...process.env, SSH_AUTH_SOCK: path('agent') } })
    const flags = [
      '-name',
      name,
      '-db',
      path('db'),
      '-ssh-agent',
      path('agent'),
      '-key',
      fingerprint,
      '-listen',
      listen,
    ]
    const witness = spawn(path('bin', 'litewitness'), flags)
    children.push(witness)
    let log = ''
    witness.stderr.on('data', (chunk) => (log += String(chunk)))
    return eventually('litewitness listens', () =>
      log.includes('listening') ? /vkey=(\S+)/.exec(log)?.[1] : undefined,
    )
  }

  it('litewitness signs our journal, and what has grown since', async () => {
    const name = 'witness.example/lite'
    const listen = `127.0.0.1:${await freePort()}`
    const vkey = await startLitewitness(name, listen)
    const head = () => mesh.stage.json<JournalHead>('one', ['journal', 'head'])
    const { origin, key } = await head()
    const log = ['-db', path('db'), '-origin', origin]
    await run(path('bin', 'witnessctl'), ['add-log', ...log])
    await run(path('bin', 'witnessctl'), ['add-key', ...log, '-key', key])
    let signed = 0
    for (let start = 0; start < 2; start++) {
      await mesh.end('one')
      await mesh.run('one', { KAIROS_JOURNAL_WITNESSES: JSON.stringify([{ url: `http://${listen}`, key: vkey }]) })
      signed = await eventually(`more than ${signed} entries are signed`, async () => {
        const size = (await head()).witnesses.find((witness) => witness.name === name)?.size ?? 0
        return size > signed && size
      })
    }
    await mesh.stage.did('one', ['journal', 'prove', '0', '-o', path('proof')])
    const verify = ['journal', 'verify', path('proof'), '--witness', vkey]
    expect((await mesh.stage.json<{ witnesses: string[] }>('one', verify)).witnesses).to.include(name)
  })
})
