/** A person's desktop under Xvfb. It reads the window as a screen reader does, and clicks with the pointer. */
import { execFile, spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { chownSync, mkdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { eventually } from '../helpers/processes.ts'
import { ofProcess, PATH, SCRATCH, USER } from './machine.ts'

export const PICTURES = resolve('.kairos/desktop/screenshots')
const BUS = ['org.freedesktop.DBus', '/', 'org.freedesktop.DBus']
const MENU = ['/org/ayatana/NotificationItem/tray_icon_tray_app_kairos/Menu', 'com.canonical.dbusmenu']
const ACCESSIBLE = 'org.a11y.atspi.Accessible'
/** The name of a process on the accessibility bus, and the path of one of its elements. */
type Element = [owner: string, path: string]

export class Session {
  readonly home = join(SCRATCH, 'home')
  readonly env: NodeJS.ProcessEnv = { PATH, HOME: this.home, XDG_RUNTIME_DIR: join(SCRATCH, 'user'), LANG: 'C.UTF-8' }
  clicks = 0
  /** What the application and the desktop's programs have printed. */
  output = ''
  #notifications = ''
  #accessibility = ''
  #bus!: ChildProcess
  #answers!: AsyncIterator<string>

  async start(): Promise<void> {
    mkdirSync(PICTURES, { recursive: true })
    for (const directory of [this.home, this.env['XDG_RUNTIME_DIR']!]) {
      mkdirSync(directory, { mode: 0o700 })
      chownSync(directory, USER.uid, USER.gid)
    }
    const firstLine = async (child: ChildProcess) => String((await once(child.stdout!, 'data'))[0]).trim()
    const display = this.spawn('Xvfb', '-displayfd', '1', '-screen', '0', '1280x840x24', '-ac', '-nolisten', 'unix')
    this.env['DISPLAY'] = `:${await firstLine(display)}`
    this.env['DBUS_SESSION_BUS_ADDRESS'] = await firstLine(this.spawn('dbus-daemon', '--session', '--print-address'))
    this.#bus = this.spawn('/usr/bin/python3', '-c', readFileSync(new URL('bus.py', import.meta.url), 'utf8'))
    this.#answers = createInterface({ input: this.#bus.stdout! })[Symbol.asyncIterator]()
    this.#accessibility = await this.#tell('org.a11y.Bus', '/org/a11y/bus', 'org.a11y.Bus', 'GetAddress', '')
    this.spawn('trayer', '--edge', 'bottom', '--height', '44')
    this.spawn('stdbuf', '-oL', 'dunst', '-print').stdout!.on('data', (text) => (this.#notifications += text))
    await eventually('the notification server', async () =>
      (await this.#names()).includes('org.freedesktop.Notifications'),
    )
  }

  spawn(program: string, ...args: string[]): ChildProcess {
    const child = spawn(program, args, { ...USER, env: this.env, cwd: this.home })
    child.stderr.on('data', (text) => (this.output += text))
    return child
  }

  async run(program: string, ...args: string[]): Promise<string> {
    return (await promisify(execFile)(program, args, { ...USER, env: this.env, cwd: this.home })).stdout
  }

  /** Opens a link as a browser or a mail program does. */
  open(link: string): void {
    this.spawn('xdg-open', link)
  }

  async picture(name: string): Promise<void> {
    await promisify(execFile)('import', ['-window', 'root', join(PICTURES, `${name}.png`)], { env: this.env })
  }

  get notifications(): string[] {
    return Array.from(
      this.#notifications.matchAll(/summary: '(.*)'\s+body: '(.*)'/g),
      ([, title, text]) => `${title}: ${text}`,
    )
  }

  notified(pattern: RegExp): Promise<string> {
    return eventually(`a notification ${pattern}`, () => this.notifications.find((one) => pattern.test(one)))
  }

  /** Waits until the tray's menu has these texts. */
  async tray(...texts: string[]): Promise<void> {
    await eventually(`${texts} in the tray`, async () => {
      const { items } = await this.#menu()
      return texts.every((text) => items.has(text))
    })
  }

  async choose(text: string): Promise<void> {
    await this.tray(text)
    const { owner, items } = await this.#menu()
    await this.#tell(owner, ...MENU, 'Event', 'isvu', items.get(text), 'clicked', '', 0)
  }

  /** Waits until the window has this text, and returns its element. */
  sees(pattern: RegExp, role?: string): Promise<Element> {
    const root: Element = ['org.a11y.atspi.Registry', '/org/a11y/atspi/accessible/root']
    return eventually(`${pattern} in the window`, () => this.#find(root, pattern, role))
  }

  async click(text: string, role = 'button'): Promise<void> {
    const element = await this.sees(RegExp(`^${text}$`), role)
    const [x, y, width, height] = await this.#ask(element, 'org.a11y.atspi.Component', 'GetExtents', 'u', 0)
    await this.run('xdotool', 'mousemove', String(x + (width >> 1)), String(y + (height >> 1)), 'click', '1')
    this.clicks++
  }

  /** Asks as a window manager does when its close button is clicked. GTK does the same when the window is destroyed. */
  async closeWindow(): Promise<void> {
    await this.run('xdotool', 'search', '--onlyvisible', '--name', '^Kairos$', 'windowclose')
  }

  async #find(element: Element, pattern: RegExp, role: string | undefined): Promise<Element | undefined> {
    const property = (name: string) =>
      this.#ask(element, 'org.freedesktop.DBus.Properties', 'Get', 'ss', ACCESSIBLE, name)
    const kind = await this.#ask(element, ACCESSIBLE, 'GetRoleName', '')
    if (role === undefined || RegExp(role).test(kind)) {
      const hasText = role === undefined && !/^(desktop frame|application|frame|filler|panel|scroll pane)$/.test(kind)
      const text = hasText ? await this.#ask(element, 'org.a11y.atspi.Text', 'GetText', 'ii', 0, -1) : ''
      if (pattern.test(text ?? '') || pattern.test((await property('Name')) ?? '')) return element
    }
    const count = /^(menu|table|file chooser)$/.test(kind) ? 0 : await property('ChildCount')
    for (let at = 0; at < count; at++) {
      const child = await this.#ask(element, ACCESSIBLE, 'GetChildAtIndex', 'i', at)
      const found = child && (await this.#find(child, pattern, role))
      if (found) return found
    }
    return undefined
  }

  async #menu(): Promise<{ owner: string; items: Map<string, number> }> {
    for (const owner of (await this.#names()).filter((one) => one.startsWith(':'))) {
      const pid = await this.#tell(...BUS, 'GetConnectionUnixProcessID', 's', owner)
      if (!/kairos-desktop (?!--window)/.test(ofProcess(pid, 'cmdline'))) continue
      const layout = await this.#tell(owner, ...MENU, 'GetLayout', 'iias', 0, 1, [])
      if (layout !== null) return { owner, items: new Map(layout[1][2].map(([id, { label }]: any) => [label, id])) }
    }
    return { owner: '', items: new Map() }
  }

  #names(): Promise<string[]> {
    return this.#tell(...BUS, 'ListNames', '')
  }

  #tell(...call: unknown[]): Promise<any> {
    return this.#call([this.env['DBUS_SESSION_BUS_ADDRESS'], ...call])
  }

  #ask(element: Element, ...call: unknown[]): Promise<any> {
    return this.#call([this.#accessibility, ...element, ...call])
  }

  async #call(call: unknown[]): Promise<any> {
    this.#bus.stdin!.write(`${JSON.stringify(call)}\n`)
    return JSON.parse((await this.#answers.next()).value)
  }
}
