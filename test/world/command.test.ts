import { expect } from 'chai'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { kairos, ROOT } from '../helpers/kairos.ts'

describe('npm run simulate -- world', () => {
  let cwd
  const simulate = (...args) => kairos(['world', ...args], { bin: join(ROOT, 'test/simulation/main.ts'), cwd })
  const play = (lines, ...flags) => {
    writeFileSync(join(cwd, 'a.story'), lines.join('\n'))
    return simulate('--story', 'a.story', ...flags)
  }
  before(() => void (cwd = mkdtempSync(join(tmpdir(), 'kairos-world-'))))
  after(() => rmSync(cwd, { recursive: true }))

  it('ends with a digest that the seed fixes', async () => {
    const lines = []
    for (const seed of ['3', '3', '4']) lines.push((await simulate('--seed', seed, '--steps', '2')).stdout)
    const [first, again, other] = lines.map((text) => /holds; 2 steps .* digest (\w+)\n$/.exec(text)[1])
    expect(first).to.equal(again).and.not.equal(other)
  })

  it('shrinks a failure, and prints its commands', async () => {
    const steps = ['ash founds a mesh', 'ash collects garbage', 'ash boots with a date 400 days back']
    const { code, stdout } = await play(steps, '--program', 'unguarded-old-date', '--shrink')
    expect(code).to.equal(1)
    expect(stdout).to.include('ash$ kairos init').and.include('FAILED: ')
    expect(readFileSync(join(cwd, '.kairos/world/1-short.story'), 'utf8'))
      .to.include('400 days back')
      .and.not.include('garbage')
  })

  it('refuses a step that is unknown or impossible', async () => {
    expect(await play(['ash dances'])).to.satisfy(({ code, stderr }) => code === 2 && stderr.includes('is no step'))
    expect(await play(['ash leaves'])).to.satisfy(({ code, stderr }) => code === 2 && stderr.includes('not possible'))
  })
})
