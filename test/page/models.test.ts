import { writeFile } from 'node:fs/promises'
import { tinyLlama } from '../helpers/compute/model-files.ts'
import { installFakeLlama } from '../helpers/compute/model-servers.ts'
import { Stage } from '../helpers/processes.ts'
import { INSTALLED, Looking } from './browser.ts'

describe('the models on the page', () => {
  let stage: Stage
  let looking: Looking

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await stage.runApart('one', [], {
      bin: INSTALLED,
      env: { KAIROS_MODELS_LLAMA_PATH: await installFakeLlama(stage.path('llama')) },
    })
    await writeFile(stage.path('tiny.gguf'), tinyLlama())
    await stage.did('one', ['model', 'add', stage.path('tiny.gguf')])
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  it('are listed with where they run, and can be asked', async () => {
    const { page } = looking
    const models = page.locator('kairos-models')
    await page.getByRole('link', { name: 'Content', exact: true }).click()
    await models.getByText('loads on first use').waitFor()
    await page.getByLabel('Question').fill('<b>hello</b>')
    await page.getByRole('button', { name: 'Ask the model' }).click()
    await models.locator('pre').getByText('<b>hello</b>').waitFor()
    await models.getByText('loaded on one').waitFor()
    await looking.inspect('models')
  })
})
