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
const TEXT = 'org.a11y.atspi.Text'
/** The name of a process on the accessibility bus, and the path of one of its elements. */
type Element = [owner: string, path: string]
const ROOT: Element = ['org.a11y.atspi.Registry', '/org/a11y/atspi/accessible/root']
/** The numbers of AT-SPI's roles. */
const ROLES = { fileChooser: 19, menu: 33, button: 43, text: 61, entry: 79, heading: 83, link: 88 }
type Role = keyof typeof ROLES
const FOCUSED = 1 << 12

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
    // Xvfb has no graphics card, and WebKit would spend most of the time on imitating one.
    this.env['WEBKIT_DISABLE_COMPOSITING_MODE'] = '1'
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

  /** @returns the id of the item, which lasts until the menu is drawn again */
  async choose(text: string): Promise<number> {
    const { owner, items } = await eventually(`${text} in the tray`, async () => {
      const menu = await this.#menu()
      return menu.items.has(text) && menu
    })
    await this.#tell(owner, ...MENU, 'Event', 'isvu', items.get(text), 'clicked', '', 0)
    return items.get(text)!
  }

  /** Chooses an item with a check mark, and waits for the new menu, because a click on the old one would be lost. */
  async toggle(text: string): Promise<void> {
    const old = await this.choose(text)
    await eventually('the new menu', async () => ((await this.#menu()).items.get(text) ?? old) !== old)
  }

  /** Waits until the window has this text, and returns its element. */
  sees(pattern: RegExp, wanted?: Role): Promise<Element> {
    return eventually(`${pattern} in the window`, async () => {
      for await (const { element, role, texts } of this.elements())
        if ((wanted === undefined || role === ROLES[wanted]) && texts.some((text) => pattern.test(text))) return element
      return undefined
    })
  }

  async click(text: string, role: Role = 'button'): Promise<void> {
    const element = await this.sees(RegExp(`^${text}$`), role)
    const [x, y, width, height] = await this.#ask(element, 'org.a11y.atspi.Component', 'GetExtents', 'u', 0)
    await this.run('xdotool', 'mousemove', String(x + (width >> 1)), String(y + (height >> 1)), 'click', '1')
    this.clicks++
  }

  /** Puts a path into the folder chooser. Its field slides in, and would lose typed keys until it has the focus. */
  async enterInChooser(path: string): Promise<void> {
    await this.run('xdotool', 'search', '--sync', '--onlyvisible', '--name', 'Choose a folder', 'windowfocus', '--sync')
    await this.run('xdotool', 'key', 'ctrl+l')
    const field = await eventually('the focus in the field for a path', async () => {
      for await (const { element, role } of this.elements(await this.sees(/^Choose a folder$/, 'fileChooser')))
        if (role === ROLES.text && (await this.#ask(element, ACCESSIBLE, 'GetState', ''))?.[0] & FOCUSED) return element
      return undefined
    })
    await this.#ask(field, 'org.a11y.atspi.EditableText', 'SetTextContents', 's', path)
    await eventually(
      'the path in the field',
      async () => (await this.#ask(field, TEXT, 'GetText', 'ii', 0, -1)) === path,
    )
  }

  /** The desktop has no window manager and so no close button. Destroying the window also ends its process. */
  async closeWindow(): Promise<void> {
    await this.run('xdotool', 'search', '--onlyvisible', '--name', '^Kairos$', 'windowclose')
  }

  /** Lists the window's elements, each before its children. It leaves out the large chooser unless it starts there. */
  async *elements(
    element = ROOT,
    start = element,
  ): AsyncGenerator<{ element: Element; role: number; texts: string[] }> {
    const property = (name: string) =>
      this.#ask(element, 'org.freedesktop.DBus.Properties', 'Get', 'ss', ACCESSIBLE, name)
    const role = await this.#ask(element, ACCESSIBLE, 'GetRole', '')
    const interfaces: string[] = (await this.#ask(element, ACCESSIBLE, 'GetInterfaces', '')) ?? []
    const text = interfaces.includes(TEXT) ? await this.#ask(element, TEXT, 'GetText', 'ii', 0, -1) : ''
    yield { element, role, texts: [await property('Name'), text].filter(Boolean) }
    if ((role === ROLES.fileChooser && start === ROOT) || role === ROLES.menu) return
    const count = await property('ChildCount')
    for (let at = 0; at < count; at++) {
      const child = await this.#ask(element, ACCESSIBLE, 'GetChildAtIndex', 'i', at)
      if (child !== null) yield* this.elements(child, start)
    }
  }

  async #menu(): Promise<{ owner: string; items: Map<string, number> }> {
    // An early connection of the application answers no calls, so the newest is asked first.
    for (const owner of (await this.#names()).filter((one) => one.startsWith(':')).reverse()) {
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
