import { writeFile } from 'node:fs/promises'
import { chromium, type BrowserContext } from 'playwright-core'
import { findChromium } from '../../browser/chromium.ts'
import type { Host } from './host.ts'

type Options = NonNullable<Parameters<typeof chromium.launchPersistentContext>[1]>

/** Starts a headless Chromium on a host. Its profile lies beside the host's directory, and lasts as long as the network. */
export async function chromiumOn(host: Host, { args = [], ...options }: Options = {}): Promise<BrowserContext> {
  const program = findChromium()
  if (program === undefined) throw new Error('This test needs Chromium (apt-get install chromium).')
  const executablePath = `${host.path}.chromium`
  await writeFile(executablePath, `#!/bin/sh\nexec ip netns exec ${host.id} '${program}' "$@"\n`, { mode: 0o755 })
  return chromium.launchPersistentContext(`${host.path}.profile`, {
    ...options,
    executablePath,
    args: ['--no-proxy-server', '--disable-gpu', '--disable-quic', ...args],
  })
}
