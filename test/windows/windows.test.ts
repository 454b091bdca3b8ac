import assert from 'node:assert/strict'
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { runSeed } from '../faults/extras/folders/run.ts'
import { Operators } from '../helpers/chain/operators.ts'
import { startKairos } from '../helpers/kairos.ts'
import { eventually } from '../helpers/processes.ts'
import { SEED } from '../helpers/seeds.ts'
import { atHome, boot, did, installed, installedProgram, onDrive, registry, run, USER } from './machine.ts'

const SETUP = onDrive('setup.exe')
const KEY = atHome('AppData/Local/kairos/Data/node.key')
const SHORTCUT = atHome('AppData/Roaming/Microsoft/Windows/Start Menu/Programs/Kairos.lnk')
const LINK_KEY = 'HKCU\\Software\\Classes\\kairos'
const REMOVAL_KEY = 'HKCU\\Software\\Microsoft\\Windows\\CurrentVersion\\Uninstall\\Kairos'
/** Wine's `schtasks` cannot list tasks. */
const TASK = onDrive('windows/system32/tasks', `Kairos (${USER})`)
/** It is longer than a string of NSIS, and has a variable that must stay one. Wine itself finds nothing after it. */
const LONG_PATH = ['%USERPROFILE%\\tools', ...Array.from({ length: 100 }, (_, at) => `C:\\programs\\other ${at}`)].join(
  ';',
)
const ROUNDS = [
  ['share', 'pause', 'settle'],
  ['collect garbage', 'restore missing files', 'hold a part', 'look'],
  ['kill', 'kill at a commit', 'leave and join'],
]

/** Types a command into a new terminal, which finds `kairos` on the PATH. */
const typed = async (command: string): Promise<any> => JSON.parse(await did('cmd', '/c', `kairos ${command} --json`))
const textOf = (file: string): string | undefined => (existsSync(file) ? readFileSync(file, 'utf8') : undefined)
const setPath = (value: string) =>
  did('reg', 'add', 'HKCU\\Environment', '/v', 'Path', '/t', 'REG_EXPAND_SZ', '/d', value, '/f')

/** Runs the command that is registered for links, with the link put in as Windows does it, and types the answers. */
async function click(link: string, answers: string[]): Promise<string> {
  const command = JSON.parse(/^@=(.*)/m.exec((await registry(`${LINK_KEY}\\shell\\open\\command`))!)![1]!)
  const start = `const [line] = process.argv.slice(1), [first, program] = /^"(.*?)"/.exec(line)
    process.exit(child_process.spawnSync(program, [line.slice(first.length)], { argv0: first, stdio: 'inherit', windowsVerbatimArguments: true }).status)`
  const input = answers.map((answer) => `${answer}\r\n`).join('')
  const { code, stdout, stderr } = await run(installed('node.exe'), ['-e', start, command.replace('%1', () => link)], {
    input,
  })
  assert.equal(code, 0, stdout + stderr)
  return stdout
}

describe('Kairos for Windows, under Wine', function () {
  this.timeout(1_200_000)
  let mesh: Operators
  const atDesk = (...names: string[]): string => mesh.stage.path('files', ...names)
  const arrives = (file: string, text: string) => eventually(`${file} arrives`, () => textOf(file) === text)

  async function invite(folder: string): Promise<string> {
    mkdirSync(atDesk(folder), { recursive: true })
    writeFileSync(atDesk(folder, 'café.txt'), folder)
    await mesh.stage.did('desk', ['folder', 'add', atDesk(folder), '--name', folder])
    return (await mesh.stage.did('desk', ['invite', '--folder', folder, '--link', '-q'])).trim()
  }

  async function syncsBothWays(text: string): Promise<void> {
    writeFileSync(atDesk('photos/from Linux.txt'), text)
    await did('cmd', '/c', 'echo', `${text}>`, atHome('Kairos/photos/from Windows.txt'))
    await arrives(atHome('Kairos/photos/from Linux.txt'), text)
    await arrives(atDesk('photos/from Windows.txt'), `${text}\r\n`)
  }

  before(async () => {
    await boot()
    copyFileSync(process.env['TEST_INSTALLER']!, SETUP)
    mesh = await Operators.open()
    await mesh.init('desk')
    await mesh.runApart('desk', { KAIROS_SIGNAL_SOURCE: undefined })
    await did(SETUP, '/S')
  })
  afterEach(function () {
    mesh.stage.tested(this.currentTest)
  })
  after(() => mesh?.close())

  it('installs the command, the shortcut and the logon task', async () => {
    const { installed: isInstalled, running } = await typed('service status')
    assert.deepEqual([isInstalled, running], [true, false])
    assert.ok(existsSync(TASK))
    assert.ok(readFileSync(SHORTCUT).includes(Buffer.from('controller.js', 'utf16le')))
    assert.match((await registry(REMOVAL_KEY))!, /"DisplayName"="Kairos"/)
  })

  it('takes a link only as text', async () => {
    const file = 'C:\\made.txt'
    for (const link of [`kairos://join/x" -e "fs.writeFileSync('${file}','')`, `kairos://join/x" & echo >${file} "`])
      assert.match(await click(link, []), /This link is incomplete or damaged/)
    assert.ok(!existsSync(onDrive('made.txt')) && !existsSync(KEY))
  })

  it('joins a Linux node by a link once the person has agreed, and syncs', async () => {
    const link = await invite('photos')
    assert.match(await click(link, ['', 'y', '2']), /desk invites you to the folder “photos”/)
    assert.ok(!existsSync(KEY))
    assert.match(await click(link, ['1', 'laptop']), /“photos” now syncs.*http:\/\/127\.0\.0\.1/s)
    await arrives(atHome('Kairos/photos/café.txt'), 'photos')
    await syncsBothWays('joined')
  })

  it('adds a second folder in a place that the person chooses', async () => {
    await click(await invite('letters'), ['3', '"C:\\My letters"', '1'])
    await arrives(onDrive('My letters/café.txt'), 'letters')
  })

  it('keeps the old installation running while a command still uses it', async () => {
    const { node } = installedProgram()
    const child = startKairos(['setInterval(() => console.log("busy"), 1000)'], { node: node!, bin: '-e' })
    const busy = mesh.stage.watch(child)
    child.stdin.end()
    await new Promise((resolve) => child.stdout.once('data', resolve))
    writeFileSync(installed('app/old.js'), '')
    assert.equal((await run(SETUP, ['/S'])).code, 2)
    await busy.stop('SIGKILL')
    assert.ok(existsSync(installed('app/old.js')))
    assert.deepEqual(readdirSync(installed('..')), ['Kairos'])
    assert.equal((await typed('service status')).running, true)
  })

  it('upgrades a running installation', async () => {
    writeFileSync(installed('app/old.js'), '')
    const [{ pid }, before] = [await typed('service status'), await registry('HKCU\\Environment')]
    await did(SETUP, '/S')
    assert.ok(!existsSync(installed('app/old.js')))
    assert.deepEqual(readdirSync(installed('..')), ['Kairos'])
    assert.equal(await registry('HKCU\\Environment'), before)
    const status = await typed('service status')
    assert.ok(status.installed && status.running && status.pid !== pid, JSON.stringify(status))
    await syncsBothWays('upgraded')
  })

  it('keeps files and keys when it is removed, and continues with them when it returns', async () => {
    const [key, files] = [readFileSync(KEY), readdirSync(atHome('Kairos/photos'))]
    await setPath(`${LONG_PATH};C:\\last`)
    const environment = await registry('HKCU\\Environment')
    await setPath(`${LONG_PATH};C:\\users\\${USER}\\AppData\\Local\\Programs\\Kairos\\bin;C:\\last`)
    // The uninstaller hands its work to a copy of itself, and ends at once.
    await did(installed('uninstall.exe'), '/S')
    await eventually('the removal ends', async () => (await registry(REMOVAL_KEY)) === undefined, 600_000)
    assert.deepEqual(readdirSync(installed('..')), [])
    assert.equal(await registry('HKCU\\Environment'), environment)
    assert.equal(await registry(LINK_KEY), undefined)
    assert.ok(!existsSync(TASK))
    assert.doesNotMatch(await did('tasklist'), /node\.exe/)
    assert.ok(!existsSync(SHORTCUT))
    assert.deepEqual([readFileSync(KEY), readdirSync(atHome('Kairos/photos'))], [key, files])
    await did(SETUP, '/S')
    await syncsBothWays('returned')
    assert.match(
      await did('reg', 'query', 'HKCU\\Environment'),
      /REG_EXPAND_SZ +%USERPROFILE%.* 99;C:\\last;C:[^;]+\\bin\s/,
    )
    await did(installed('node.exe'), installed('app/node/bin.js'), 'service', 'rm')
  })

  it('loses no file in a short run of the random folder test', async () => {
    await mesh.end('desk')
    await runSeed(SEED, { rounds: ROUNDS, laptop: installedProgram() })
  })
})
