/** Connects the node, the tray and the window. */
import { join } from 'node:path'
import type { makeCode } from '../../../node/extras/app/page/routes.ts'
import { resolvePaths } from '../../../node/base/config/paths.ts'
import type { pauseFolder } from '../../../node/extras/files/folders/device/routes.ts'
import { Semaphore } from '../../../protocols/shared/semaphore.ts'
import type { Kairos } from './kairos.ts'
import { Notices, type Notice } from './notices.ts'
import { Saved } from './saved.ts'
import { busy, stopped } from './screens.ts'
import { failureOf } from './sentences.ts'
import { Setup } from './setup.ts'
import { Tray, Window, type ShellEvent } from './shell.ts'
import { isPausedByHand, menuOf, stateOf, troublesOf, type View } from './status.ts'
import { Supervisor } from './supervisor.ts'
import { Watcher } from './watcher.ts'

export class Application {
  readonly node: Supervisor
  readonly #kairos: Kairos
  readonly #tray = new Tray()
  readonly #window: Window
  readonly #setup: Setup
  readonly #saved: Saved
  /** Links and clicks are handled one after another, so that a link cannot replace the one that is being confirmed. */
  readonly #steps = new Semaphore(1)
  readonly #showing = new Semaphore(1)
  #notices = new Notices([], 0)
  #watcher: Watcher | undefined
  #startsAtLogin: boolean
  /** The address of the node whose page the window shows. */
  #pageOf: string | undefined
  #room = '/content'
  #isEnding = false

  /** @param program - the path of the native shell */
  constructor(kairos: Kairos, program: string, startsAtLogin: boolean) {
    const paths = resolvePaths()
    const onChange = (): void => this.#refresh()
    this.#kairos = kairos
    this.#saved = new Saved(join(paths.root, 'desktop.json'))
    this.node = new Supervisor(kairos, paths, onChange)
    this.#setup = new Setup({
      kairos,
      paths,
      node: this.node,
      saved: this.#saved,
      onChange,
      onFolder: (name) => {
        this.#room = `/content/folder/${encodeURIComponent(name)}`
        this.#watcher?.hurry()
      },
      startAtLogin: (isEnabled) => this.#startAtLogin(isEnabled),
    })
    this.#setup.startsAtLogin = this.#startsAtLogin = startsAtLogin
    this.#window = new Window(
      program,
      (action) => this.#step(() => this.#setup.act(action)),
      () => this.#step(async () => this.#setup.cancel()),
    )
  }

  async start(): Promise<void> {
    await this.#saved.load()
    this.#notices = new Notices(this.#saved.now.told, Date.now())
    this.node.start()
    this.#refresh()
    this.#tray.listen(
      (event) => this.#onEvent(event),
      () => void this.end(),
    )
  }

  /** Stops the node and ends this process. The tray's process starts it again unless it is told to quit. */
  async end(quits = true): Promise<void> {
    if (this.#isEnding) return
    this.#isEnding = true
    this.#window.close()
    await this.node.stop()
    if (quits) this.#tray.quit()
    process.stdout.write('', () => process.exit(0))
  }

  #onEvent(event: ShellEvent): void {
    const [word = ''] = event.type === 'clicked' ? [`--${event.id}`] : event.args
    if (word === '--hidden' || this.#isEnding) return
    if (word === '--quit') return void this.end()
    if (word === '--login') return this.#startAtLogin(!this.#startsAtLogin)
    if (word === '--pause' || word === '--resume') return this.#step(() => this.#switchFolders(word === '--pause'))
    this.#window.open()
    if (word === '' || word.startsWith('--')) this.#refresh()
    else this.#step(() => this.#setup.open(word))
  }

  #step(step: () => Promise<void>): void {
    this.#steps.run(step).catch((error: unknown) => process.stderr.write(`kairos-desktop: ${String(error)}\n`))
  }

  async #switchFolders(pauses: boolean): Promise<void> {
    const folders = this.#watcher?.folders ?? []
    for (const { id } of pauses ? folders : folders.filter(isPausedByHand))
      await this.#kairos.post<typeof pauseFolder>(`/api/v1/folders/{name}/${pauses ? 'pause' : 'resume'}`, { name: id })
    this.#watcher?.hurry()
  }

  #startAtLogin(isEnabled: boolean): void {
    if (isEnabled !== this.#startsAtLogin) this.#tray.startAtLogin(isEnabled)
    this.#setup.startsAtLogin = this.#startsAtLogin = isEnabled
    this.#refresh()
  }

  #refresh(): void {
    if (this.#isEnding) return
    this.#watch()
    const view = this.#view()
    this.#tray.show(
      stateOf(view),
      menuOf(view, { startsAtLogin: this.#startsAtLogin, isLowPower: this.node.isLowPower }),
    )
    // An open window already says why the node has stopped.
    if (view.node === 'running' || !this.#window.isOpen) this.#notify(this.#notices.about(troublesOf(view), Date.now()))
    if (this.#window.isOpen) void this.#showing.run(() => this.#fillWindow())
  }

  #view(): View {
    const { state } = this.node
    const { isOnline = false, folders = [], alerts = [], hasLooked = false } = this.#watcher ?? {}
    const node = state === 'running' && !hasLooked ? 'starting' : state
    return { node, isOnline, folders, alerts, awaited: this.#saved.now.awaited.length }
  }

  #watch(): void {
    const { state, self, isLowPower } = this.node
    if (state !== 'running' || self === undefined) {
      this.#watcher?.stop()
      this.#watcher = undefined
      return
    }
    this.#watcher ??= new Watcher({
      kairos: this.#kairos,
      self,
      isLowPower,
      onChange: () => {
        if (this.#watcher?.isOnline) void this.#setup.fetch()
        this.#refresh()
      },
      onReminder: (reminder) => this.#notify(this.#notices.remind(reminder, Date.now())),
    })
  }

  #notify(notices: Notice[]): void {
    for (const notice of notices) this.#tray.notify(notice)
    if (notices.length > 0) void this.#saved.change({ told: this.#notices.told })
  }

  /** The page outlives a restart of its node, so it is loaded again only if the node's address has changed. */
  async #fillWindow(): Promise<void> {
    const { screen } = this.#setup
    if (screen !== undefined) return this.#window.showScreen(screen)
    if (this.node.state !== 'running')
      return this.#window.showsPage ? undefined : this.#window.showScreen(busy('Starting'))
    try {
      const address = await this.#kairos.client().url()
      if (this.#window.showsPage && address === this.#pageOf) return
      const { url } = await this.#kairos.post<typeof makeCode>('/api/v1/page/code', {})
      this.#pageOf = address
      this.#window.showAddress(url + this.#room)
      this.#room = '/content'
    } catch (error) {
      if (!this.#window.showsPage) this.#window.showScreen({ ...stopped(failureOf(error)), buttons: [] })
    }
  }
}
