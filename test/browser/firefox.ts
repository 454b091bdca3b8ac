import { firefox, type BrowserContext } from 'playwright-core'
import { findProgram } from './chromium.ts'

export const NO_FIREFOX = 'there is no Firefox on the PATH or in FIREFOX; get one with: apt install firefox-esr'

export function findFirefox({ FIREFOX, PATH = '' } = process.env): string | undefined {
  return findProgram(['firefox-esr', 'firefox'], FIREFOX, PATH)
}

/**
 * An ordinary Firefox with a fresh profile, driven by WebDriver BiDi. Playwright stays at 1.64, because later releases
 * begin with `emulation.setMediaFeaturesOverride`, which Firefox 157 does not know.
 */
export function startFirefox(executablePath: string): Promise<BrowserContext> {
  // As with Chromium, whatever it asks for outside loopback goes to a port where nobody listens.
  const proxy = { server: 'http://127.0.0.1:9', bypass: '127.0.0.1,localhost' }
  return firefox.launchPersistentContext('', { channel: 'moz-firefox', executablePath, proxy })
}
