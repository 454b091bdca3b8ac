import { expect } from 'chai'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../helpers/kairos.ts'
import { declaredList } from '../../node/base/host/catalog.ts'
import '../../node/features.ts'

const sources = globSync('{node,protocols,consensus}/**/*.ts', { cwd: ROOT })
  .filter(
    (path) =>
      !/^node\/(base\/cli|files\/trees|app\/library|extras\/app\/page\/browser)\/|\/cli([-/][\w-]+)?\.ts$/.test(path),
  )
  .map((path) => ({ path, text: readFileSync(join(ROOT, path), 'utf8') }))

/** These files run only in verbs, or default to the machine's clock for verbs. */
const OUTSIDE_A_NODE = [
  'node/mesh/cell/recovery/start-generation.ts',
  'node/base/cli/time-argument.ts',
  'node/extras/state/kv/transfer/copy.ts',
  'node/extras/state/kv/transfer/types.ts',
  'node/ops/recover/new-key.ts',
  'node/ops/status/doctor/bundle.ts',
  'protocols/admission/genesis.ts',
  'protocols/admission/join-host.ts',
]

/** These files compare with times that libp2p took from the machine, measure short intervals, or notice a suspend. */
const ON_MACHINE_TIME =
  /^node\/(mesh\/(network\/|membership\/joiners\.ts|cell\/state\/contact\.ts)|sensing\/coherence\/service\.ts)/

describe('the sources of a running node', () => {
  it('read the time of day only from the clock of the node', () => {
    const direct = sources.filter(({ text }) => /\bDate\.now\b|new Date\(\)/.test(text)).map(({ path }) => path)
    expect(direct.filter((path) => !OUTSIDE_A_NODE.includes(path))).to.deep.equal(['node/base/host/wall-clock.ts'])
  })

  it('use the machine’s time only as the default of a parameter', () => {
    const calls = sources.filter(({ text }) => /(?<!(\(|, |  )now(: number)? = )machineTime\(\)/.test(text))
    expect(calls.map(({ path }) => path).filter((path) => !ON_MACHINE_TIME.test(path))).to.deep.equal([])
  })

  it('publish only event types that a feature declares', () => {
    const published = sources.flatMap(({ text }) => [...text.matchAll(/events\.publish\('([^']+)'/g)])
    expect(published).to.not.have.length(0)
    expect(declaredList('events')).to.include.members(published.map(([, type]) => type))
  })
})
