import { once } from 'node:events'
import { expect } from 'chai'
import { bundle } from '../../../bootstrap/build/bundle.js'
import { freshBundle } from '../../../node/fresh-bundle.js'
import { BIN, startKairos } from '../../helpers/kairos.ts'
import { Stage } from '../../helpers/processes.ts'
import { loadCases, Scene } from '../../verbs/scene.ts'

/** `npm run check:package` names the program that it has installed. */
const bin = process.env['TEST_BIN'] ?? BIN
const cases = await loadCases()

/** One document, or one on each line. */
function documentsIn(text: string) {
  try {
    return [JSON.parse(text)]
  } catch {
    return text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
  }
}

describe('every verb of the program as users get it', () => {
  let stage: Stage
  before(async () => {
    if (bin === BIN) await bundle()
    if (bin === BIN) expect(freshBundle(), 'the bundle').not.to.equal(undefined)
    stage = await Stage.open()
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'], { bin })
    await stage.runApart('one', [], { bin })
    const scene = new Scene(stage)
    await scene.saved('epoch', 'export', 'latest')
    await scene.member('two')
  })
  afterEach(() => stage.stopAllBut(['one', 'two']))
  after(() => stage.close())

  async function run(verb: string, flags: string[]) {
    const { args = [], isEndless, codes = isEndless ? [0, 130] : [0] } = cases[verb]
    const scene = new Scene(stage)
    const given = typeof args === 'function' ? await args(scene) : args
    const child = startKairos(['--path', stage.path(scene.node), ...flags, ...verb.split(' '), ...given], {
      bin,
      env: scene.env,
    })
    const { end } = stage.watch(child)
    child.stdin.end()
    if (isEndless) {
      const isReady = new Promise((resolve) => child.stderr.on('data', (text) => /ready: /.test(text) && resolve(true)))
      await Promise.race([once(child.stdout, 'data'), isReady, end])
      child.kill('SIGINT')
    }
    const { code, stdout, stderr } = await end
    expect(code, stderr).to.be.oneOf(codes)
    return { stdout, stderr }
  }

  for (const [verb, { says, has }] of Object.entries(cases)) {
    it(`kairos ${verb}`, async () => {
      const { stdout, stderr } = await run(verb, [])
      expect(stdout + stderr)
        .to.match(says)
        .and.not.to.match(/\[object |\bundefined\b/)
    })

    it(`kairos ${verb} --json`, async () => {
      const { stdout, stderr } = await run(verb, ['--json'])
      if (has === false) expect(stdout + stderr).to.match(says)
      else
        expect(
          documentsIn(stdout).flatMap(Object.keys),
          [...new Set(documentsIn(stdout).flatMap(Object.keys))].join(),
        ).to.include(has)
    })
  }
})
