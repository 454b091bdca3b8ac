import { writeTree } from '../helpers/content/gateway.ts'
import { Stage, type RunningProcess } from '../helpers/processes.ts'
import { makeRelease, makeSigners } from '../helpers/update-releases.ts'
import { Looking } from './browser.ts'

describe('resolutions and updates on the page', () => {
  let stage: Stage
  let node: RunningProcess
  let looking: Looking
  const signIn = async (room: string) =>
    looking.page.goto(`${(await stage.did('one', ['ui', '--no-open'])).trim()}/${room}`)

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    node = await stage.runApart('one', [], { env: { KAIROS_UPDATE_METHOD: 'launcher', KAIROS_UPDATE_SETTLE_S: '0' } })
    looking = await Looking.at('about:blank')
  })
  after(async () => {
    await looking?.close()
    await node?.stop()
    await stage?.close()
  })

  it('lists a resolution once it holds, and opens its document', async () => {
    const { page } = looking
    await signIn('chain')
    await writeTree(stage.path(), { 'terms.md': 'Be kind.' })
    await stage.did('one', ['validator', 'move', 'resolution', stage.path('terms.md'), '--name', 'terms'])
    const row = page.getByRole('row', { name: /^terms / })
    await row.waitFor()
    await looking.check('phone', 'light')
    await row.getByRole('link').click()
    await page.locator('content-view').getByText('Be kind.').waitFor()
  })

  it('shows each member’s step in an update that is under way', async () => {
    const { page } = looking
    await page.goto('about:blank')
    const release = await makeRelease(await makeSigners(stage.path('keys')), '90.0.0')
    const cid = (await stage.did('one', ['add', '-r', '-Q', release])).trim()
    await stage.did('one', ['update', 'trust', stage.path('keys/root.json')])
    await stage.did('one', ['update', 'apply', cid, '--trial', '1h', '--detach'])
    await node.until('the release is on trial', async () =>
      (await stage.kairos('one', ['update', 'status'])).stdout.includes('runs the release on trial'),
    )
    await signIn('node')
    await page.getByRole('heading', { name: 'Update to 90.0.0' }).waitFor()
    await page.getByRole('row', { name: 'one runs the release on trial' }).waitFor()
    await looking.check('laptop', 'dark')
  })
})
