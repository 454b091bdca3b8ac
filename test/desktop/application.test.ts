import assert from 'node:assert/strict'
import { once } from 'node:events'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text as bodyOf } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import type { NodeHere } from '../helpers/here.ts'
import { eventually, pidOf, Stage } from '../helpers/processes.ts'
import { asRoot, cpuSeconds, DEB, install, megabytes, ofProcess, processes, setBattery } from './machine.ts'
import { Session } from './session.ts'

const IDLE_S = Number(process.env['BENCH_IDLE_S'] ?? 60)
/** Longer than the gap in time that a node takes for a sleep. */
const SLEEP_MS = 20_000

const desk = new Session()
const data = join(desk.home, '.local/share/kairos')
const here = (...names: string[]): string => join(desk.home, 'Kairos/photos', ...names)
const there = (...names: string[]): string => stage.path('Photos', ...names)
const figures: string[] = []
let stage: Stage
let inviter: NodeHere

const invite = async (...flags: string[]): Promise<string> =>
  (await stage.did('ada', ['invite', '--link', '-q', ...flags])).trim()
const write = (file: string, text: string) => desk.run('sh', '-c', 'printf %s "$1" > "$2"', 'sh', text, file)
const arrives = (file: string, text: string) =>
  eventually(`"${text}" in ${file}`, () => existsSync(file) && readFileSync(file, 'utf8') === text)
const hasNoWindow = () => eventually('no window', () => processes(/--window|WebKit/).length === 0)

async function syncsBothWays(word: string): Promise<void> {
  writeFileSync(there('from-ada.txt'), word)
  await write(here('from-laptop.txt'), word)
  await Promise.all([arrives(here('from-ada.txt'), word), arrives(there('from-laptop.txt'), word)])
}

async function quit(): Promise<void> {
  await desk.choose('Quit')
  await eventually('the end of the application', () => processes(/kairos-desktop|controller\.js|WebKit/).length === 0)
}

before(async () => {
  install()
  await desk.start()
  stage = await Stage.open()
  await stage.did('ada', ['init', '--name', 'ada', '--profile', 'test', '--listen', '/ip4/127.0.0.1/tcp/18790'])
  inviter = await stage.run('ada')
  mkdirSync(there())
  writeFileSync(there('first.txt'), 'hello')
  await eventually('the folder', async () => (await stage.kairos('ada', ['folder', 'add', there()])).code === 0)
  figures.push(`the package: ${(statSync(DEB).size / 1e6).toFixed(1)} MB (at most 90)`)
})
afterEach(async function () {
  if (this.currentTest?.isFailed() !== true) return
  await desk.picture('failed')
  console.error(desk.output.slice(-3000), desk.notifications)
  for await (const { role, texts } of desk.elements()) if (texts.length > 0) console.error(role, ...texts)
})
after(async () => {
  console.log(figures.map((figure) => `  ${figure}`).join('\n'))
  await stage.close()
})

describe('the first start', () => {
  it('runs for a user who is not root and has no Node', async () => {
    await assert.rejects(desk.run('sh', '-c', 'command -v node || test $(id -u) = 0'))
    desk.spawn('kairos-desktop')
    await desk.sees(/Welcome to Kairos/)
    await desk.tray('Not set up yet')
    await desk.picture('01-welcome')
  })

  it('explains a link that is cut, has expired, is for a server or is no invitation', async () => {
    const expired = await invite('--for', '1s')
    desk.open((await invite()).slice(0, 200))
    await desk.sees(/incomplete or damaged/)
    await desk.picture('02-cut-link')
    desk.open(await invite('--role', 'full'))
    await desk.sees(/for a server/)
    desk.open('kairos://something/else')
    await desk.sees(/not a Kairos invitation/)
    desk.open(expired)
    await desk.sees(/has expired/)
  })

  it('names the inviter, and joins nothing if the folder cannot be written', async () => {
    await desk.run('mkdir', '-m', '500', 'Kairos')
    desk.open(await invite('--folder', 'photos'))
    await desk.sees(/ada invites you to the folder “photos”/)
    await desk.click('Join')
    await desk.sees(/cannot save files in this folder/)
    await desk.picture('03-unwritable')
    await desk.run('rmdir', 'Kairos')
    await quit()
    assert.equal(existsSync(join(data, 'genesis')), false)
  })

  it('receives the folder after one click on a link and one on Join', async () => {
    const link = await invite('--folder', 'photos')
    const [startMs, clicks] = [performance.now(), desk.clicks]
    desk.open(link)
    await desk.sees(/^Join$/, 'button')
    await desk.picture('04-invitation')
    assert.equal(existsSync(join(data, 'genesis')), false)
    await desk.click('Join')
    await arrives(here('first.txt'), 'hello')
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1)
    figures.push(
      `from the link to the first file: ${seconds} s, ${desk.clicks - clicks + 1} clicks (at most 15 s and 3)`,
    )
    assert.equal(JSON.parse(await desk.run('kairos', 'id', '--json')).role, 'light')
    await desk.sees(/photos/, 'heading')
    await desk.tray('In sync')
    await desk.picture('05-page')
  })
})

describe('the application of a member', () => {
  it('shows the folder in the file manager, or says that there is none', async () => {
    await desk.click('Show in the file manager')
    await desk.sees(/No file manager could show/)
    const manager = desk.spawn('python3', '-c', readFileSync(new URL('file-manager.py', import.meta.url), 'utf8'))
    const lines = createInterface({ input: manager.stdout! })[Symbol.asyncIterator]()
    assert.equal((await lines.next()).value, 'ready')
    await desk.click('Show in the file manager')
    assert.equal((await lines.next()).value, `file://${here()}`)
  })

  it('syncs both ways with its window closed', async () => {
    await desk.closeWindow()
    await hasNoWindow()
    await syncsBothWays('one')
  })

  it('is quiet while idle', async () => {
    // A node loads its alerts after half a minute.
    await delay(50_000)
    const parts = {
      all: processes(),
      node: processes(/bin\.js .*run/),
      controller: processes(/controller\.js/),
      tray: processes(/^\S*kairos-desktop/),
    }
    const before = Object.values(parts).map(cpuSeconds)
    await delay(IDLE_S * 1000)
    for (const [at, [name, pids]] of Object.entries(parts).entries()) {
      const percent = ((100 * (cpuSeconds(pids) - before[at]!)) / IDLE_S).toFixed(2)
      const [all, own] = [megabytes(pids, 'Pss'), megabytes(pids, 'Pss_Anon')].map(Math.round)
      const reach = name === 'all' ? ' (at most 200 MB and 1 %)' : ''
      figures.push(`idle, ${name}: ${all} MB PSS, of which ${own} MB anonymous, and ${percent} % of a core${reach}`)
    }
    await desk.tray('In sync')
    assert.deepEqual(desk.notifications, [])
  })

  it('pauses, and tells of a conflict once', async () => {
    await desk.choose('Pause syncing')
    await desk.tray('Paused')
    await write(here('first.txt'), 'from the laptop')
    writeFileSync(there('first.txt'), 'from ada')
    await stage.did('ada', ['folder', 'status', 'photos', '--wait'])
    assert.equal(readFileSync(here('first.txt'), 'utf8'), 'from the laptop')
    await desk.choose('Resume syncing')
    await desk.notified(/Conflict in “photos”: “first.txt” was changed on two devices/)
    await desk.tray('Needs attention', 'Conflict in “photos”')
    await desk.picture('06-notification')
    await desk.choose('Open Kairos')
    await desk.sees(/Settle the conflict of first.txt/, 'button')
    await desk.picture('07-conflict')
    const versions = readdirSync(here()).filter((name) => name.startsWith('first.'))
    assert.deepEqual(versions.map((name) => readFileSync(here(name), 'utf8')).sort(), ['from ada', 'from the laptop'])
    rmSync(here(versions.find((name) => name.includes('conflict'))!))
    await desk.tray('In sync')
    assert.equal(desk.notifications.length, 1)
  })

  it('adds a second folder in a place that the person chooses', async () => {
    mkdirSync(stage.path('Notes'))
    writeFileSync(stage.path('Notes', 'note.txt'), 'second')
    await stage.did('ada', ['folder', 'add', stage.path('Notes')])
    await desk.run('mkdir', 'Documents')
    await write('Documents/private.txt', 'not shared')
    desk.open(await invite('--folder', 'notes'))
    await desk.click('Choose…')
    await desk.enterInChooser(join(desk.home, 'Documents/'))
    await desk.picture('08-chooser')
    await desk.run('xdotool', 'key', 'Return')
    await desk.sees(/Documents\/notes/)
    await desk.click('Add the folder')
    await arrives(join(desk.home, 'Documents/notes/note.txt'), 'second')
    await syncsBothWays('two')
  })

  it('refuses a link to another mesh', async () => {
    await stage.did('eve', ['init', '--name', 'eve', '--profile', 'test'])
    const other = await stage.run('eve')
    desk.open((await stage.did('eve', ['invite', '--link', '-q'])).trim())
    await desk.sees(/for another mesh. This computer already belongs to “ada”/)
    await desk.picture('09-foreign')
    await Promise.all([other.stop(), desk.closeWindow()])
  })

  it('starts its node again after a kill', async () => {
    process.kill((await pidOf(data))!, 'SIGKILL')
    await syncsBothWays('after the kill')
  })

  it('is offline while the other computer is away, and catches up', async () => {
    await inviter.stop()
    await desk.tray('Offline')
    await desk.choose('Open Kairos')
    await desk.sees(/Syncing continues when this device reaches/)
    await desk.picture('09-offline')
    await desk.closeWindow()
    inviter = await stage.run('ada')
    await syncsBothWays('after the absence')
    await desk.tray('In sync')
  })

  it('continues after the other computer was restored from a backup', async () => {
    await stage.did('ada', ['backup', '-o', stage.path('backup')])
    await write(here('late.txt'), 'after the backup')
    await arrives(there('late.txt'), 'after the backup')
    await inviter.stop()
    rmSync(stage.path('ada'), { recursive: true })
    await stage.did('ada', ['restore', stage.path('backup')])
    inviter = await stage.run('ada')
    await stage.did('ada', ['share', 'confirm'])
    // Files that differ after a rollback become conflicts, so the test adds a new one first.
    await write(here('restored.txt'), 'new')
    await arrives(there('restored.txt'), 'new')
    await syncsBothWays('after the restore')
    assert.equal(readFileSync(here('late.txt'), 'utf8'), 'after the backup')
    await desk.tray('In sync')
  })

  it('joins a folder as a reader once the inviter is back, and says why a change is not sent', async () => {
    const mine = join(desk.home, 'Kairos/news/mine.txt')
    mkdirSync(stage.path('news'))
    writeFileSync(stage.path('news', 'today.txt'), 'news')
    await stage.did('ada', ['folder', 'add', stage.path('news')])
    const link = await invite('--folder', 'news', '--as', 'reader')
    await inviter.stop()
    desk.open(link)
    await desk.click('Add the folder')
    await desk.sees(/The computer that invited you does not answer/)
    inviter = await stage.run('ada')
    await desk.click('Add the folder')
    await arrives(join(desk.home, 'Kairos/news/today.txt'), 'news')
    await write(mine, 'mine')
    await desk.notified(/You may only read this folder/)
    await desk.sees(/this device may only read the folder/)
    await desk.picture('09-reader')
    assert.equal(existsSync(stage.path('news', 'mine.txt')), false)
    rmSync(mine)
    await desk.tray('In sync')
    await desk.closeWindow()
  })

  it('restarts its node when the package is installed again', async () => {
    const old = await pidOf(data)
    asRoot('dpkg', '--install', DEB)
    await eventually('a new node', async () => ![old, undefined].includes(await pidOf(data)))
    await syncsBothWays('after the upgrade')
    await desk.tray('In sync')
  })

  it('uses low power on battery, and is back in sync after a sleep', async () => {
    setBattery('Discharging')
    await desk.tray('Saving battery', 'In sync')
    assert.match(ofProcess((await pidOf(data))!, 'environ'), /KAIROS_POWER=low/)
    await syncsBothWays('on battery')
    const pids = processes()
    for (const pid of pids) process.kill(pid, 'SIGSTOP')
    await inviter.stop()
    inviter = await stage.run('ada')
    await delay(SLEEP_MS)
    for (const pid of pids) process.kill(pid, 'SIGCONT')
    await syncsBothWays('after the sleep')
    const low = await pidOf(data)
    setBattery('Charging')
    await eventually('normal power', async () => ![low, undefined].includes(await pidOf(data)))
    await desk.tray('In sync')
  })

  it('says that the disk is full, and continues when there is room', async () => {
    const small = join(desk.home, 'Kairos/small')
    await desk.run('mkdir', small)
    asRoot('mount', '-t', 'tmpfs', '-o', 'size=1m,uid=65534', 'tmpfs', small)
    mkdirSync(stage.path('small'))
    writeFileSync(stage.path('small', 'large'), 'x'.repeat(3e6))
    await stage.did('ada', ['folder', 'add', stage.path('small')])
    desk.open(await invite('--folder', 'small'))
    await desk.click('Add the folder')
    await desk.notified(/“small” is not in sync: The disk of this computer is full/)
    await desk.picture('10-full-disk')
    asRoot('mount', '-o', 'remount,size=16m', small)
    await arrives(join(small, 'large'), 'x'.repeat(3e6))
    await desk.tray('In sync')
  })

  it('starts at login if asked to', async () => {
    const entry = join(desk.home, '.config/autostart/Kairos.desktop')
    assert.equal(existsSync(entry), false)
    await desk.toggle('Start at login')
    await eventually(
      'the entry',
      () => existsSync(entry) && /kairos-desktop.? --hidden/.test(readFileSync(entry, 'utf8')),
    )
    await desk.toggle('Start at login')
    await eventually('its removal', () => !existsSync(entry))
  })

  it('stops its node cleanly when it quits', async () => {
    await quit()
    assert.deepEqual(processes(), [])
    assert.equal(existsSync(join(data, 'api')), false)
  })

  it('explains a port that is in use, and moves to another', async () => {
    const squatter = createServer((_, response) => response.end()).listen(3333, '127.0.0.1')
    await once(squatter, 'listening')
    desk.spawn('kairos-desktop')
    await desk.sees(/Another program is using a network port/)
    await desk.picture('11-port')
    await desk.click('Use another port')
    await desk.tray('In sync')
    await quit()
    squatter.close()
  })

  it('attaches to a node that runs already, and leaves it running', async () => {
    const node = desk.spawn('kairos', 'run')
    await eventually('the node', () => existsSync(join(data, 'api')))
    desk.spawn('kairos-desktop', '--hidden')
    await desk.tray('In sync')
    assert.deepEqual(processes(/bin\.js .*run/), [node.pid])
    await quit()
    await syncsBothWays('without the application')
    node.kill()
    await once(node, 'exit')
  })
})

describe('the window', () => {
  it('gives a page the two functions and nothing else', async () => {
    const calls = ['act', 'plugin:dialog|open', 'plugin:window|close', 'plugin:path|resolve_directory', 'reveal']
    const script = `const outcome = (name) => __TAURI_INTERNALS__.invoke(name, { action: {}, path: '/none' }).catch(String)
      Promise.all(${JSON.stringify(calls)}.map(outcome)).then((outcomes) =>
        fetch('/', { method: 'POST', body: JSON.stringify([Object.keys(kairosDesktop), outcomes]) }))`
    const report = Promise.withResolvers<string>()
    const server = createServer((request, response) => {
      if (request.method === 'POST') report.resolve(bodyOf(request))
      response.setHeader('content-type', 'text/html').setHeader('content-security-policy', "connect-src 'self'")
      response.end(`<script>${script}</script>`)
    }).listen(8080, '127.0.0.1')
    const window = desk.spawn('kairos-desktop', '--window')
    window.stdin!.write('http://127.0.0.1:8080/\n')
    const [functions, outcomes] = JSON.parse(await report.promise)
    window.stdin!.end()
    server.close()
    assert.deepEqual(functions, ['chooseFolder', 'reveal'])
    assert.deepEqual(
      outcomes.map((one: string) => /not allowed/.test(one)),
      [true, true, true, true, false],
      outcomes.join('\n'),
    )
    await hasNoWindow()
  })
})

describe('the notifications', () => {
  before(() => void (desk.env['KAIROS_PATH'] = join(desk.home, 'alone')))

  it('tell of an alert and of a reminder', async () => {
    await desk.run('kairos', 'init', '--profile', 'test')
    desk.spawn('kairos-desktop', '--hidden')
    await desk.tray('In sync')
    await desk.run('kairos', 'glyph', 'add', '--included')
    const soon = new Date(Date.now() + 75_000).toISOString().slice(11, 16)
    await desk.run('kairos', 'practice', 'remind', 'box', '--at', soon, '--zone', 'UTC')
    await quit()
    await desk.run('kairos', 'config', 'set', 'content.quota_bytes', '1000')
    await desk.run('kairos', 'config', 'set', 'watch.for_s', '1')
    desk.spawn('kairos-desktop', '--hidden')
    await desk.notified(/Kairos has an alert: quota/)
    await desk.notified(/Practice: box/i)
    await desk.tray('Needs attention', 'Kairos has an alert')
    await quit()
  })
})

describe('a new mesh', () => {
  before(() => void (desk.env['KAIROS_PATH'] = join(desk.home, 'second')))

  it('starts on free ports without asking', async () => {
    const squatters = [3333, 18_789].map((port) => createServer().listen(port, '127.0.0.1'))
    desk.spawn('kairos-desktop')
    await desk.click('Start a new mesh')
    await desk.sees(/^Start the mesh$/, 'button')
    await desk.picture('12-new-mesh')
    await desk.click('Start the mesh')
    await desk.tray('In sync')
    await desk.sees(/^Mesh$/, 'link')
    await desk.picture('13-own-page')
    assert.equal(JSON.parse(await desk.run('kairos', 'id', '--json')).role, 'full')
    for (const squatter of squatters) squatter.close()
  })

  it('gives way to an invitation while it is unused', async () => {
    desk.open(await invite('--folder', 'notes'))
    await desk.sees(/will leave its unused mesh/)
    await desk.click('Join')
    await desk.sees(/already has this name/)
    await desk.click('Name of this computer.*', 'entry')
    await desk.run('xdotool', 'key', 'End', '2', 'Return')
    await arrives(join(desk.home, 'Kairos/notes/note.txt'), 'second')
    await desk.tray('In sync')
  })
})

describe('removing the package', () => {
  it('ends the application, and keeps the files and the key', async () => {
    const key = readFileSync(join(data, 'node.key'))
    asRoot('dpkg', '--purge', 'kairos-desktop')
    await eventually('the end of the application', () => processes().length === 0)
    assert.equal(existsSync('/usr/lib/Kairos'), false)
    assert.deepEqual(readFileSync(join(data, 'node.key')), key)
    assert.ok(existsSync(here('first.txt')))
  })
})
