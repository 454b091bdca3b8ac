import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { expect } from 'chai'

const NETWORK = 'node/mesh/network'
const read = (file: string): string => readFileSync(`${NETWORK}/${file}`, 'utf8')

describe('the patches of libraries', () => {
  it('are at most fourteen, and each begins with its reason and its tests', () => {
    const patches = readdirSync(`${NETWORK}/patches`)
    expect(patches).to.have.length.at.most(14)
    for (const name of patches) {
      const [, tests = ''] = /^(?:\/\/ .+\n)+\/\/ Tests: (.+)/.exec(read(`patches/${name}`)) ?? []
      for (const test of tests.split(', ')) expect(existsSync(test), `the test "${test}" of ${name}`).to.equal(true)
    }
  })

  it('are the only files of the network that cast a library to its internals', () => {
    const casting = readdirSync(NETWORK, { recursive: true })
      .map((file) => file.replaceAll('\\', '/'))
      .filter((file) => /^(?!patches).*\.ts$/.test(file) && read(file).includes('as unknown as'))
    // These three only give public values a type.
    expect(casting).to.have.members(['assemble.ts', 'operations.ts', 'transport/noise-crypto.ts'])
  })
})
