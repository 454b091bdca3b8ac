import { readFile } from 'node:fs/promises'
import { assert } from 'chai'
import { BYTES_TYPE } from '../../node/base/http/route.ts'
import type { NodeHere } from '../helpers/here.ts'
import { manyPeers, OVERVIEW, overviewAt } from '../helpers/network/many-peers.ts'
import { Stage } from '../helpers/processes.ts'
import { Looking, serve } from './browser.ts'

/** Where text is taken for markup, this would be seen. */
const MARKUP = '<img src=x onerror="document.title=1">'

const SIGNAL = [
  ['signal.synthetic.shape', 'tone'],
  ['signal.rate_hz', '100'],
  ['master.tau_max', '5'],
  ['signal.source', 'synthetic'],
] as const

describe('the page, on a mesh of two nodes', function () {
  // Each looks at what the one before has left.
  this.bail(true)
  let stage: Stage
  let two: NodeHere
  let looking: Looking

  before(async () => {
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    for (const [key, value] of SIGNAL) await stage.did('one', ['config', 'set', key, value])
    await serve(stage, 'one')
    const ticket = await stage.did('one', ['invite', '--role', 'full', '-q'])
    await stage.did('two', ['join', ticket.trim(), '--name', 'two', '--listen', '/ip4/127.0.0.1/tcp/0'], {
      env: { KAIROS_API_PORT: '0' },
    })
    two = await stage.run('two', { KAIROS_API_PORT: '0' })
    await stage.did('one', ['members', 'label', 'two', `rack=${MARKUP}`])
    looking = await Looking.at((await stage.did('one', ['ui', '--no-open'])).trim())
  })
  after(async () => {
    await looking?.close()
    await stage?.close()
  })

  const sees = (text: string | RegExp) => looking.page.getByText(text).first().waitFor()
  const enter = (room: string) => looking.page.getByRole('link', { name: room, exact: true }).click()

  it('tells a browser that is not signed in what to run', async () => {
    const stranger = await Looking.at(new URL('/', looking.page.url()).href)
    try {
      await stranger.page.getByText('kairos ui').waitFor()
      await stranger.inspect('door')
    } finally {
      await stranger.close()
    }
  })

  it('says who is there, and that the newest epoch is verified here', async () => {
    await sees(/^2 nodes of 1 operator/)
    await sees('Verified here')
    await sees(/with \d of \d \w+ in step.*; signed in epoch/)
    await looking.inspect('mesh')
  })

  it('asks the nodes a question with a condition', async () => {
    const { page } = looking
    await page.getByText('Ask the nodes').click()
    await page.getByLabel('Conditions').fill('free>1KiB, node=t*')
    await page.getByRole('button', { name: 'Ask now' }).click()
    await sees('Rows: 1. Nodes without an answer: 0.')
    assert.match(await page.locator('mesh-question tbody').innerText(), /^two\s+\d+%\s+[\d.]+ .iB/)
    await looking.inspect('question')
    await page.getByText('Ask the nodes').click()
  })

  it('shows coherence over time, and what a moment says', async () => {
    await enter('Coherence')
    await sees(/with a fixed oscillator/)
    await looking.page.locator('mesh-chart canvas').waitFor()
    await looking.page.locator('coherence-chart canvas').waitFor()
    await looking.page.locator('.moment input:not([max="0"])').waitFor()
    await looking.page.getByRole('slider').press('End')
    await sees(/T_sync [01]\.\d+, by chance: /)
    await looking.inspect('coherence')
  })

  it('shows a signal by site, with the lags', async () => {
    const seconds = Math.floor(Date.now() / 1000) - 56
    for (const [at, node] of ['one', 'two'].entries()) {
      const { url, token } = await stage.json(
        node,
        'signal add swell --push --rhythm 1Hz --slot 8s --times utc'.split(' '),
      )
      const lines = Array.from(
        { length: 560 },
        (_, k) => `s v=${Math.cos((Math.PI * (k - at)) / 5)} ${seconds * 1000 + 100 * k - 8000}`,
      )
      await fetch(`${url}&precision=ms`, {
        method: 'POST',
        headers: { authorization: `Token ${token}` },
        body: lines.join('\n'),
      })
    }
    await enter('Coherence')
    await sees('Signal “swell” by site')
    await sees(/36\.0° ± 0\.[1-9]°, 100\.0 ms/)
    await looking.inspect('signals')
    for (const node of ['one', 'two']) await stage.did(node, ['signal', 'rm', 'swell'])
  })

  it('invites a node with the keyboard alone', async () => {
    const { page } = looking
    await enter('Mesh')
    await page.getByRole('button', { name: 'Invite a machine' }).last().waitFor()
    for (let k = 0; k < 40 && !(await looking.hasFocus('Invite a machine')); k++) await page.keyboard.press('Tab')
    await page.keyboard.press('Enter')
    await page.getByRole('dialog', { name: 'Invite a machine' }).last().waitFor()
    await page.getByRole('spinbutton').focus()
    await page.keyboard.press('Enter')
    await sees(/^kairos:\/\/join\/kairos1/)
    await looking.inspect('invite')
    await page.keyboard.press('Escape')
    assert.isTrue(await looking.hasFocus('Invite a machine'))
  })

  it('asks whether a full node is always on', async () => {
    const { page } = looking
    async function invited(answer: RegExp): Promise<string> {
      await page.getByRole('button', { name: 'Invite a machine' }).last().click()
      await page.getByRole('radio', { name: /keeps copies/ }).check()
      await page.getByRole('radio', { name: answer }).check()
      await looking.inspect('invite-full')
      const asked = page.waitForRequest('**/api/v1/invite')
      await page.getByRole('button', { name: 'Make a link' }).click()
      await sees(/^kairos up kairos:/)
      await page.keyboard.press('Escape')
      return (await asked).postDataJSON().sleeps
    }
    await enter('Mesh')
    assert.deepEqual([await invited(/^No, it sleeps/), await invited(/^Yes/)], [true, undefined])
  })

  it('keeps what is dropped in, tells how far each copy is, and shows it', async () => {
    const { page } = looking
    await enter('Content')
    await sees('No files are pinned yet.')
    await looking.inspect('content-empty')
    const file = { name: MARKUP, mimeType: 'text/html', buffer: Buffer.from(`text: ${MARKUP}`) }
    await page.getByLabel('Add files').setInputFiles(file)
    await sees('Held by all')
    await sees('two has it')
    await page.getByRole('link', { name: MARKUP, exact: true }).click()
    await page.locator('content-view').getByText(`text: ${MARKUP}`).waitFor()
    await looking.inspect('pin')
    await page.goBack()
    await page.locator('file-list').waitFor()
    await looking.inspect('content')
  })

  it('tells of many files in one line', async () => {
    const { page } = looking
    const many = Array.from({ length: 5 }, (_, k) => ({
      name: `${k}.txt`,
      mimeType: 'text/plain',
      buffer: Buffer.from(`${k}`),
    }))
    await page.getByLabel('Add files').setInputFiles(many)
    await sees('Held by all: 6')
    await page.locator('content-uploads').getByRole('button', { name: 'Close' }).click()
    assert.equal(await page.locator('content-uploads section').count(), 0)
  })

  it('says why a copy is missing', async () => {
    const lost = 'bafkreifzjut3te7nhyekklss27nh3k72ysco7y32koao5eei66wof36n5a'
    await stage.did('one', ['pin', 'add', lost, '--name', 'lost'])
    await looking.page.getByRole('button', { name: 'copies of lost' }).click()
    await sees('two is fetching it')
    const why = looking.page.locator('pin-dialog .copies .quiet').first()
    assert.match(await why.innerText(), /^[A-Z].*\.$/)
    await looking.page.keyboard.press('Escape')
    await stage.did('one', ['pin', 'rm', lost])
  })

  it('explains the health and the configuration of the node', async () => {
    await enter('Node')
    await sees(/checks found nothing wrong$/)
    await looking.page.getByLabel('Search all keys').fill('quota_bytes')
    await sees('content.quota_bytes')
    await sees(/^Node started\.$/)
    await looking.inspect('node')
    await enter('Mesh')
  })

  it('checks an epoch that somebody has saved, and refuses what is none', async () => {
    const { page } = looking
    await enter('Chain')
    await looking.inspect('chain')
    await page.locator('chain-room th button').first().click()
    const [saved] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: 'Save with its proof' }).click(),
    ])
    await looking.inspect('epoch')
    await page.keyboard.press('Escape')
    const buffer = await readFile(await saved.path())
    const file = { name: 'epoch', mimeType: BYTES_TYPE, buffer }
    await page.getByLabel('Choose a file').setInputFiles(file)
    await sees('The file is genuine.')
    buffer[buffer.length - 1]! ^= 1
    await page.getByLabel('Choose a file').setInputFiles({ ...file, buffer })
    await page.getByRole('alert').waitFor()
    assert.equal(await page.getByText('The file is genuine.').count(), 0)
  })

  it('tells what the node noted, and what proves it', async () => {
    const { page } = looking
    await enter('Journal')
    await sees('The node started.')
    await looking.inspect('journal')
    await page
      .getByRole('button', { name: /, entry \d+$/ })
      .last()
      .click()
    await sees(/(Epoch \d+ anchors this entry|No epoch)/)
    await looking.inspect('entry')
    const save = page.getByRole('button', { name: 'Save with its proof' })
    const [saved] = await Promise.all([page.waitForEvent('download'), save.click()])
    await page.keyboard.press('Escape')
    const proof = await readFile(await saved.path(), 'utf8')
    const choose = (text: string) =>
      page
        .getByLabel('Choose a file')
        .setInputFiles({ name: 'proof', mimeType: 'text/plain', buffer: Buffer.from(text) })
    await choose(proof)
    await sees('The entry is genuine.')
    await looking.inspect('journal-proof')
    await choose(proof.replace('\nindex ', '\nindex 1'))
    await sees(/^Proof: entry \d+ does not match the journal/)
    assert.equal(await page.getByText('The entry is genuine.').count(), 0)
  })

  it('draws a hundred nodes, and of a thousand the operators', async () => {
    const { page } = looking
    for (const [nodes, drawn] of [
      [100, 100],
      [1000, 10],
    ] as const) {
      await page.route(OVERVIEW, (route) =>
        route.fulfill({ json: overviewAt(route.request().url(), manyPeers(nodes - 1)) }),
      )
      await enter('Mesh')
      await sees(new RegExp(`^${nodes.toLocaleString('en')} nodes`))
      await page.waitForFunction(`document.querySelectorAll('mesh-picture .node').length === ${drawn}`)
      await looking.inspect(`mesh-of-${nodes}`)
      await page.unroute(OVERVIEW)
      await enter('Chain')
    }
    await enter('Mesh')
  })

  it('counts the sites of a large mesh by its summaries, and misses no full node of another cell', async () => {
    const { page } = looking
    const peers = manyPeers(100).map((peer) => ({ ...peer, connected: false, cell: `cell-${peer.roundTripMs! % 63}` }))
    const summary = { sites: 158, reports: 158, dissenting: 0, t: [0.9, 0], magnitudeSquared: 0.81, ageSeconds: 0 }
    const cells = Array.from({ length: 63 }, (_, at) => ({ ...summary, cell: `cell-${at}` }))
    await enter('Chain')
    await page.route(OVERVIEW, (route) =>
      route.fulfill({ json: { ...overviewAt(route.request().url(), peers), isLarge: true } }),
    )
    await page.route('**/api/v1/coherence', async (route) =>
      route.fulfill({ json: { ...(await (await route.fetch()).json()), cells } }),
    )
    await enter('Mesh')
    await sees(/^9,955 nodes of .*, all is well/)
    await page.waitForFunction(`document.querySelectorAll('mesh-picture .node:not(.away)').length === 64`)
    await looking.inspect('mesh-large')
    await page.unrouteAll({ behavior: 'ignoreErrors' })
    await enter('Chain')
    await enter('Mesh')
  })

  it('shows text of others as text', async () => {
    await enter('Mesh')
    await looking.page.getByRole('button', { name: 'two', exact: true }).click()
    await sees(`rack: ${MARKUP}`)
    await looking.inspect('node-of-the-mesh')
    await looking.page.keyboard.press('Escape')
  })

  it('says who has gone, and that the node itself does not answer', async () => {
    await two.stop()
    await sees('Not connected: two.')
    await looking.inspect('mesh-without-two')
    await stage.did('one', ['stop'])
    await sees(/^The node does not answer/)
    await serve(stage, 'one', { KAIROS_API_PORT: new URL(looking.page.url()).port })
    await looking.page
      .getByText(/^The node does not answer/)
      .first()
      .waitFor({ state: 'hidden' })
  })
})
