import { rmSync, writeFileSync } from 'node:fs'
import { docsOf, setUpLaptops } from '../helpers/content/laptops.ts'
import { Stage } from '../helpers/processes.ts'
import { Looking } from './browser.ts'

describe('a folder on the page while its home cell is off', () => {
  let stage: Stage
  let looking: Looking

  before(async () => {
    stage = await Stage.open()
    await setUpLaptops(stage, (node) => stage.run(node))
    await stage.stopAllBut(['ash', 'bay'])
    looking = await Looking.at(`${(await stage.did('ash', ['ui', '--no-open'])).trim()}#/content`)
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('says with whom the device is level, and what waits', async () => {
    writeFileSync(docsOf(stage, 'ash', 'report'), 'second')
    rmSync(docsOf(stage, 'ash', 'old'))
    const folders = looking.page.locator('synced-folders')
    await folders.getByText('This device is level with bay.').waitFor({ timeout: 90_000 })
    await folders.getByText('Changes that wait for the home cell: 1').waitFor()
    await folders.getByText('it was deleted or renamed here').waitFor()
    await looking.inspect('folder-direct')
  })
})
