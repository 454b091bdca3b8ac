// The shortcut and invitation links start this program on Windows. It takes the desktop application's steps in a console,
// leaves the node to `kairos service`, and opens the page.
import { spawnSync } from 'node:child_process'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as delay } from 'node:timers/promises'
import { resolvePaths } from '../../../node/base/config/paths.ts'
import { Kairos } from '../controller/kairos.ts'
import { Saved } from '../controller/saved.ts'
import { problemOf } from '../controller/screens.ts'
import { failureOf } from '../controller/sentences.ts'
import { Setup } from '../controller/setup.ts'
import { Supervisor } from '../controller/supervisor.ts'
import { Dialog } from './dialog.ts'

const BIN = join(import.meta.dirname, 'app', 'node', 'bin.js')
const WAITING = 'The folder arrives when the sender is online. If you close this window now, open Kairos again later.'
const kairos = new Kairos(BIN)

/** A node first runs as a child, which tells why it cannot start. Once it has started, the service takes it over. */
class ServiceNode extends Supervisor {
  /** Joining may stop the service's node, because `settle` starts it again. */
  override get isAttached(): boolean {
    return false
  }

  override async stop(): Promise<void> {
    const isService = super.isAttached
    await super.stop()
    if (isService) await kairos.command('stop')
  }

  async settle(): Promise<void> {
    while (this.state === 'starting') await delay(50)
    if (this.state !== 'running' || super.isAttached) return
    await this.stop()
    await kairos.command('service', 'install')
    this.start()
    await this.settle()
  }
}

// A link starts this program in the browser's directory, and Windows looks there first for programs.
process.chdir(homedir())
process.title = 'Kairos'
const lines = createInterface({ input: process.stdin, terminal: false })[Symbol.asyncIterator]()
const dialog = new Dialog(lines, (text) => process.stdout.write(text))
const paths = resolvePaths()
const saved = new Saved(join(paths.root, 'desktop.json'))
const ignore = (): void => undefined
const node = new ServiceNode(kairos, paths, ignore)
let shown: string | undefined
const setup: Setup = new Setup({
  kairos,
  paths,
  node,
  saved,
  onChange: showProgress,
  onFolder: (name) => dialog.say(`“${name}” now syncs with this computer.`),
  startAtLogin: ignore,
})

function showProgress(): void {
  const { screen } = setup
  if (screen?.isBusy !== true || screen.title === shown) return
  shown = screen.title
  dialog.say(`${shown} …`, screen.buttons && WAITING)
}

/** @returns whether the node runs and nothing is left to ask */
async function converse(link: string | undefined): Promise<boolean> {
  await saved.load()
  node.start()
  if (link !== undefined) await setup.open(link)
  for (;;) {
    await node.settle()
    const { screen } = setup
    if (screen === undefined) return true
    if (screen.isBusy) {
      await setup.fetch()
      await delay(1000)
      continue
    }
    shown = undefined
    const action = await dialog.ask(screen)
    if (action === undefined || (action.id === 'back' && link !== undefined)) return false
    await setup.act(action)
  }
}

try {
  dialog.say('Starting Kairos …')
  // A link with quotation marks arrives as several arguments. All of them are text of the link, and none is an option.
  const isReady = await converse(process.argv.length > 2 ? process.argv.slice(2).join(' ') : undefined)
  if (isReady && spawnSync(process.execPath, [BIN, 'ui'], { stdio: 'inherit' }).status !== 0) process.exitCode = 1
} catch (error) {
  const { problem, details } = problemOf(failureOf(error))
  dialog.say(problem, details)
  process.exitCode = 1
}
if (process.exitCode) await dialog.read('Press Enter to close this window.')
process.exit()
