import { accessSync, constants } from 'node:fs'
import { delimiter, join } from 'node:path'
import { chromium, type BrowserContext } from 'playwright-core'

const NAMES = ['chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable', 'chrome']

/** @returns path of the system's Chromium: `CHROMIUM` of the environment, or the first on the PATH; undefined if none */
export function findChromium({ CHROMIUM, PATH = '' } = process.env): string | undefined {
  return findProgram(NAMES, CHROMIUM, PATH)
}

export function findProgram(names: string[], given: string | undefined, path: string): string | undefined {
  const onPath = path.split(delimiter).flatMap((folder) => names.map((name) => join(folder, name)))
  return (given === undefined ? onPath : [given]).find(isExecutable)
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}

export const FLAGS = [
  // It looks for updates all the same: whatever it asks for outside loopback goes to a port where nobody listens.
  '--proxy-server=http://127.0.0.1:9',
  '--disable-gpu',
  '--disable-quic',
  '--disable-sync',
  '--disable-background-networking',
  '--disable-component-update',
  '--no-first-run',
  // Off on Linux, where tests run, and on elsewhere.
  '--enable-blink-features=WebBluetooth',
]

/** A headless browser with a fresh profile in a temporary folder, which goes with it. */
export function startChromium(executablePath: string, locale = 'en-US'): Promise<BrowserContext> {
  return chromium.launchPersistentContext('', {
    executablePath,
    locale,
    chromiumSandbox: process.getuid?.() !== 0,
    args: FLAGS,
  })
}

if (import.meta.main && findChromium() === undefined) {
  const { CHROMIUM } = process.env
  const where = CHROMIUM === undefined ? `no Chromium on the PATH` : `CHROMIUM=${CHROMIUM} cannot be run`
  process.stderr.write(`${where}, so nothing was tested in a browser; get one by: apt install chromium\n`)
  process.exitCode = 1
}
