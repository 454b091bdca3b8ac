import { expect } from 'chai'
import type { VerifiedEpoch } from '../../node/extras/app/page/browser/verified.ts'
import type { NodeTrust } from '../../node/mesh/chain/proofs/routes.ts'
import { document, eventually, Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

const DAY_MS = 86_400_000
/** The page stores what it has verified when it is hidden. */
const STORED = `dispatchEvent(new Event('pagehide')),
  JSON.parse(Object.entries(localStorage).find(([name]) => name.endsWith('kept trusted'))?.[1] ?? '{}').value`

describe('the trust of a page that is opened again after months', () => {
  let stage: Stage
  let looking: Looking

  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('goes on from its last epoch, although that is pruned, until the mesh’s trusting period is over', async () => {
    stage = await Stage.open()
    const trust = (height = 1) => document<NodeTrust>(stage.path('one'), `epochs/trust?height=${height}`)
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await serve(stage, 'one', { KAIROS_MESH_KEEP_EPOCHS: '16' })
    await stage.did('one', ['validator', 'move', 'policy', 'trustingMs=365d', 'epochMs=100ms', 'idleEpochMs=100ms'])
    const passes = (height: number) => eventually('later epochs', async () => (await trust())!.head.height > height)
    await passes((await trust())!.head.height + 4)
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
    const { page } = looking
    const verifiedAfter = (height: number) =>
      eventually('the page verifies an epoch', async () => {
        const stored = await page.evaluate<VerifiedEpoch | undefined>(STORED)
        return stored !== undefined && stored.height > height && stored
      })
    async function reopened(days: number): Promise<VerifiedEpoch> {
      const url = page.url()
      await page.goto('about:blank')
      const { height } = (await trust())!.head
      await passes(height + 20)
      await page.clock.setSystemTime(Date.now() + days * DAY_MS)
      await page.goto(url)
      return verifiedAfter(height)
    }
    expect(await verifiedAfter(0)).to.include({ trustingMs: 365 * DAY_MS, since: null })
    expect((await reopened(100)).since).to.equal(null)
    expect((await reopened(400)).since).to.not.equal(null)
  })
})
