import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { Stage } from '../helpers/processes.ts'
import { INSTALLED, Looking } from './browser.ts'

describe('what leaves the cell, on the page', () => {
  let stage: Stage
  let looking: Looking

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.runApart('one', [], { bin: INSTALLED })
    for (const [name, ...flags] of [['survey', '--share', 'mesh'], ['site', '--public'], ['diary']]) {
      await writeFile(stage.path(name), name)
      await stage.did('one', ['add', stage.path(name), '--name', name, ...flags])
    }
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('is listed, and a share can be ended', async () => {
    const { page } = looking
    const rowOf = (hasText: string) => page.locator('share-list tr', { hasText })
    await page.getByRole('link', { name: 'Content', exact: true }).click()
    await page.getByText('What leaves this cell').click()
    await rowOf('site').getByRole('button', { name: 'End the share' }).scrollIntoViewIfNeeded()
    expect(await rowOf('diary').count()).to.equal(0)
    await looking.inspect('shares', ['phone', 'laptop'])
    await looking.confirm(rowOf('survey').getByRole('button', { name: 'End the share' }))
    await rowOf('survey').waitFor({ state: 'detached' })
    expect(await stage.did('one', ['share', 'ls'])).to.not.include('survey')
  })
})
