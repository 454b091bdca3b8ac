/** The controller's side of the two native processes (../shell/src). */
import { spawn, type ChildProcessByStdio } from 'node:child_process'
import { homedir } from 'node:os'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { drawIcon } from './icon.ts'
import type { Notice } from './notices.ts'
import type { Action, Screen } from './screens.ts'
import type { Item, State } from './status.ts'

export type ShellEvent = { type: 'opened'; args: string[] } | { type: 'clicked'; id: NonNullable<Item['id']> }

const ICON_SIZE = 44
const SCREEN = process.platform === 'win32' ? 'http://tauri.localhost/' : 'tauri://localhost/'

function order(message: object): void {
  process.stdout.write(`${JSON.stringify(message)}\n`)
}

export class Tray {
  #shown = ''

  /** @param onEnd - called when the tray's process has gone */
  listen(onEvent: (event: ShellEvent) => void, onEnd: () => void): void {
    process.stdout.on('error', onEnd)
    createInterface({ input: process.stdin })
      .on('line', (line) => onEvent(JSON.parse(line)))
      .once('close', onEnd)
  }

  show(state: State, items: (Item | null)[]): void {
    const shown = JSON.stringify([state, items])
    if (shown === this.#shown) return
    this.#shown = shown
    const pixels = [...drawIcon(state, ICON_SIZE)]
    order({ type: 'tray', tooltip: `Kairos: ${items[0]!.text}`, size: ICON_SIZE, pixels, items })
  }

  /** Linux's notification servers read the text as markup, and other members choose the names in it. */
  notify({ title, text }: Notice): void {
    const escaped = text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')
    order({ type: 'notify', title, text: process.platform === 'linux' ? escaped : text })
  }

  startAtLogin(enabled: boolean): void {
    order({ type: 'startAtLogin', enabled })
  }

  quit(): void {
    order({ type: 'quit' })
  }
}

export class Window {
  readonly #program: string
  readonly #onAction: (action: Action) => void
  readonly #onClose: () => void
  #process: ChildProcessByStdio<Writable, Readable, null> | undefined
  #shown: string | undefined

  constructor(program: string, onAction: (action: Action) => void, onClose: () => void) {
    this.#program = program
    this.#onAction = onAction
    this.#onClose = onClose
  }

  get isOpen(): boolean {
    return this.#process !== undefined
  }

  /** Whether it shows the node's page, as opposed to a screen or nothing. */
  get showsPage(): boolean {
    return this.#shown?.startsWith(SCREEN) === false
  }

  /** Opens the window, or brings it to the front. */
  open(): void {
    if (this.#process !== undefined) return void this.#process.stdin.write('\n')
    const child = spawn(this.#program, ['--window'], { cwd: homedir(), stdio: ['pipe', 'pipe', 'inherit'] })
    const closed = (): void => {
      this.#process = this.#shown = undefined
      this.#onClose()
    }
    this.#process = child.once('exit', closed).once('error', closed)
    // The person may close the window while an address is on its way.
    child.stdin.on('error', () => undefined)
    createInterface({ input: child.stdout }).on(
      'line',
      (line) => line.startsWith('{') && this.#onAction(JSON.parse(line)),
    )
  }

  showScreen(screen: Screen): void {
    this.showAddress(`${SCREEN}#${encodeURIComponent(JSON.stringify(screen))}`)
  }

  showAddress(address: string): void {
    if (this.#process === undefined || address === this.#shown) return
    this.#shown = address
    this.#process.stdin.write(`${address}\n`)
  }

  close(): void {
    this.#process?.stdin.end()
  }
}
