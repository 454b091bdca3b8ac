import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { ask } from '../helpers/content/gateway.ts'
import { Stage } from '../helpers/processes.ts'
import { INSTALLED, Looking } from './browser.ts'

describe('the programs on the page', () => {
  let stage: Stage
  let looking: Looking

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.runApart('one', [], { bin: INSTALLED })
    const file = stage.path('note.js')
    await writeFile(file, 'export default { note(text, me) { me.log("noted"); me.state.last = text } }')
    await stage.did('one', ['agent', 'start', 'notes', file])
    await stage.did('one', ['agent', 'ask', 'notes', 'note', '"<b>milk</b>"'])
    await stage.did('one', ['collective', 'start', 'jury', file, '--count', '2'])
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('show an agent with its state and log, and a collective with its members and answers', async () => {
    const { page } = looking
    const button = (name: string) => page.getByRole('button', { name, exact: true })
    await page.getByRole('link', { name: 'Programs', exact: true }).click()
    await button('notes').click()
    await page.getByText('"<b>milk</b>"').waitFor()
    await page.getByText('noted').waitFor()
    await button('jury').click()
    await button('jury.1').waitFor()
    await stage.did('one', ['collective', 'ask', 'jury', 'note', '"<i>tea</i>"', '--vote', 'majority'])
    await page.getByText('2 of 2 answered, and 2 gave the most frequent answer.').waitFor()
    await page.getByText('"<i>tea</i>"').waitFor()
    await looking.inspect('programs')
  })

  it('show a function with its address, and its log as text', async () => {
    const file = stage.path('greet.js')
    await writeFile(
      file,
      'export default { fetch: ({ headers }) => (console.log(headers.get("name")), new Response("hello")) }',
    )
    await stage.did('one', ['function', 'deploy', 'greet', file])
    await looking.page.getByRole('link', { name: 'Programs', exact: true }).click()
    const functions = looking.page.locator('function-list')
    await functions.getByRole('button', { name: 'greet' }).click()
    const { port, host } = new URL((await functions.getByRole('link').getAttribute('href'))!)
    expect((await ask(port, '/', { host, name: '<b>Ada</b>' })).text).to.equal('hello')
    await functions.getByText('<b>Ada</b>').waitFor()
    await looking.inspect('functions')
  })

  it('show a job with its output', async () => {
    const jobs = looking.page.locator('job-list')
    await jobs.getByText('kairos job new').waitFor()
    await writeFile(stage.path('answer.js'), 'export default () => 42')
    await stage.did('one', ['job', 'run', stage.path('answer.js')])
    await jobs.getByRole('button', { name: 'Show the output' }).click()
    await looking.page.locator('job-dialog content-view').getByText('42').waitFor()
    await looking.inspect('jobs')
  })
})
