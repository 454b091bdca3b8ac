import assert from 'node:assert/strict'
import { Operators } from '../helpers/chain/operators.ts'
import { writeTree } from '../helpers/content/gateway.ts'
import { eventually } from '../helpers/processes.ts'
import { INSTALLED, Looking } from './browser.ts'

const CHANGING =
  /^(Add (a|the) (key|register|signal|included)|Change|Delete|Remove|Vote|Withdraw|Write a|Create a|Unpin|Invite|Join)/

describe('what the page offers to whom', function () {
  // Each test continues where the one before has ended.
  this.bail(true)
  let mesh: Operators
  let looking: Looking
  const did = (node: string, ...args: string[]) => mesh.stage.did(node, args)
  const sees = (text: string | RegExp) => looking.page.getByText(text).first().waitFor()
  const button = (name: string) => looking.page.getByRole('button', { name, exact: true })
  const offered = () => looking.page.getByRole('button', { name: CHANGING }).allInnerTexts()
  const enter = (name: string) => looking.page.getByRole('navigation', { name: 'Rooms' }).getByText(name).click()
  async function visit(node: string, room: string, ...flags: string[]): Promise<void> {
    await looking.page.goto('about:blank')
    await looking.page.goto(`${(await did(node, 'ui', '--no-open', ...flags)).trim()}/${room}`)
  }
  const move = (by: string, name: string) =>
    did(by, 'validator', 'move', 'resolution', mesh.stage.path('terms.md'), '--name', name)

  before(async () => {
    mesh = await Operators.open()
    const env = { KAIROS_SIGNAL_SOURCE: 'none' }
    await mesh.found(['alpha', 'beta'], 500)
    await mesh.runApart('alpha', env, INSTALLED)
    await mesh.run('beta', env)
    await mesh.reach(1, ['alpha', 'beta'])
    const rights = ['kv.read', 'kv.write:shop/', 'reg.read', 'chain.read', 'status.read', 'pin.read', 'content.read']
    await mesh.join('till', 'alpha', 'light', '--allow', ...rights)
    await mesh.runApart('till', env, INSTALLED)
    await writeTree(mesh.stage.path(), { 'terms.md': 'Be kind.' })
    for (const key of ['shop/open', 'secret']) await did('alpha', 'kv', 'set', key, 'yes')
    await did('alpha', 'space', 'create', 'crew')
    await did('alpha', 'reg', 'set', 'crew/plan', 'north')
    await did('alpha', 'signal', 'add', 'heat', '--push', '--level')
    await did('alpha', 'glyph', 'add', '--included')
    await move('beta', 'terms')
    await eventually(
      'till reads keys',
      async () => (await mesh.stage.kairos('till', ['kv', 'get', 'secret'])).code === 0,
    )
    looking = await Looking.at('about:blank')
  })
  after(async () => {
    await looking?.close()
    await mesh?.close()
  })

  it('offers no change on a read-only page', async () => {
    await visit('alpha', 'mesh', '--read-only')
    const shown = { Data: 'north', Coherence: 'Signal “heat”', Practice: 'Breathe in', Chain: 'It waits for the vote' }
    for (const [room, text] of Object.entries(shown)) {
      await enter(room)
      await sees(text)
      assert.deepEqual(await offered(), [], room)
    }
  })

  it('offers a limited light node only the keys of its prefix, and says where its operator votes', async () => {
    await visit('till', 'data')
    await button('Change shop/open').waitFor()
    await button('Change secret').waitFor({ state: 'detached' })
    assert.deepEqual(await offered(), ['Add a key', 'Change…', 'Delete…'])
    await looking.inspect('data-limited', ['phone'])
    await enter('Chain')
    await sees('Your operator votes on the page of alpha.')
    assert.deepEqual(await offered(), [])
    await enter('Practice')
    await sees('Breathe in')
    assert.deepEqual(await offered(), [])
  })

  it('lets a validator vote and withdraw', async () => {
    await visit('alpha', 'mesh')
    await looking.page.getByRole('link', { name: 'See the motion' }).click()
    await looking.page.getByRole('link', { name: 'Read the document' }).click()
    await sees('Be kind.')
    await looking.page.goBack()
    await button('Vote for it').waitFor()
    await looking.inspect('motion', ['phone'])
    await looking.confirm(button('Vote for it'))
    await sees('The vote is counted. The motion has passed.')
    await move('alpha', 'rules')
    await looking.confirm(button('Withdraw it'))
    await sees('The motion is withdrawn.')
  })

  it('has forms that everybody can use', async () => {
    await enter('Data')
    await button('Change crew/plan').waitFor()
    await looking.inspect('data-controls', ['phone', 'laptop'])
    await enter('Practice')
    await button('Change this glyph').click()
    await looking.inspect('glyph-form', ['phone', 'laptop'])
    await button('Close').click()
    await enter('Coherence')
    for (const value of [-3, -1.5]) await mesh.call('alpha', 'signals/heat/readings', { values: [value] })
    await looking.page.locator('signal-plot canvas').scrollIntoViewIfNeeded()
    await looking.inspect('level', ['phone', 'laptop'])
  })

  it('removes a light node', async () => {
    await enter('Mesh')
    await button('till').click()
    await looking.confirm(button('Remove…'))
    await sees('till is no longer in the mesh.')
  })

  it('says that no vote counts while the chain has halted', async () => {
    await enter('Chain')
    await mesh.end('beta')
    await sees('The chain has halted')
  })
})
