import { mkdir } from 'node:fs/promises'
import { join as joinPath } from 'node:path'
import type { BrowserContext } from 'playwright-core'
import { buildPage } from '../../../bootstrap/build/page.js'
import { selfMadeHttps } from '../../helpers/network/https.ts'
import { installWebRtc } from '../../helpers/network/webrtc.ts'
import { chromiumOn } from './browser.ts'
import type { Host } from './host.ts'
import type { Internet } from './internet.ts'
import { join, untilVoters } from './mesh.ts'

export type Household = Awaited<ReturnType<typeof household>>

/** A server with a public port, and a desk behind a router that owns the folder `photos`. */
export async function household(
  internet: Internet,
  fill: (directory: string) => Promise<unknown>,
  { hasWebRtc = false } = {},
) {
  await buildPage()
  const [server, desk] = [await internet.publicHost('server'), await internet.home('desk')]
  const site = await selfMadeHttps(joinPath(internet.directory, 'site'), server.address, 443)
  await server.did(['init', '--name', 'server', '--profile', 'server'])
  await server.start({ env: { ...site.env, ...(hasWebRtc && { KAIROS_WEBRTC_STUN_PORT: '3478' }) } })
  if (hasWebRtc) await installWebRtc(desk.path)
  await join(desk, server, { invite: ['--rights', 'issue'] })
  await untilVoters(server, 2)
  const directory = joinPath(internet.directory, 'photos')
  await mkdir(directory)
  await fill(directory)
  await desk.did(['folder', 'add', directory])
  return {
    server,
    desk,
    directory,
    origin: site.origin,
    spki: site.spki,
    invite: (...flags: string[]): Promise<string> => desk.did(['invite', '--folder', 'photos', '--phone', ...flags]),
    /** Starts a Chromium with a phone's screen that trusts the server's certificate. */
    browserOn: (host: Host): Promise<BrowserContext> =>
      chromiumOn(host, {
        args: [`--ignore-certificate-errors-spki-list=${site.spki}`],
        viewport: { width: 390, height: 844 },
        deviceScaleFactor: 2,
        isMobile: true,
        hasTouch: true,
        locale: 'en-US',
      }),
  }
}
