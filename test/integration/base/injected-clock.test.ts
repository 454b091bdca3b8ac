import { expect } from 'chai'
import { createLog, loadConfig, resolvePaths, startNode } from '../../../node/index.ts'
import { kairosHere } from '../../helpers/here.ts'
import { LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { ownWork } from '../../../node/base/http/caller.ts'

/** After 10 minutes a founder takes its genesis for a used one, and waits for members that it may have forgotten. */
const AHEAD_MS = 300_000
const DAY_MS = 86_400_000

describe('a node with an injected clock', () => {
  it('stamps events and history with its time, and counts the expiry of pins from it', async function () {
    this.timeout(2 * LONGEST_START_MS)
    const stage = await Stage.open()
    const path = stage.path('node')
    const kairos = async (...args: string[]) => {
      const { code, stdout, stderr } = await kairosHere(['--path', path, ...args], { input: 'some content' })
      expect(code, stderr).to.equal(0)
      return stdout.trim()
    }
    await kairos('init', '--profile', 'test')
    const paths = resolvePaths({ path, env: {} })
    const { config } = await loadConfig({ path: paths.config, env: {} })
    const now = () => Date.now() + AHEAD_MS
    const started = now()
    const node = await startNode({ paths, config, log: createLog({ level: 'silent', format: 'structured' }), now })
    try {
      const { operations } = node
      for await (const { type, time } of operations.events(0, new AbortController().signal)) {
        expect(time).to.be.at.least(started)
        if (type === 'coherence') break
      }
      expect(operations.coherenceHistory({ limit: 1 })[0].time).to.be.at.least(started)
      const cid = await kairos('add', '-q', '--pin', '--for', '1d', '-')
      const { pins } = await operations.pins.list({}, { limit: 100 }, ownWork(new AbortController().signal))
      expect(Date.parse(pins.find((pin) => pin.cid === cid).expires)).to.be.at.least(started + DAY_MS)
    } finally {
      await node.stop()
      await stage.close()
    }
  })
})
