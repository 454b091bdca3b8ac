import { readdir, readFile } from 'node:fs/promises'
import { expect } from 'chai'

const read = (path) => readFile(new URL(`../../../../${path}`, import.meta.url), 'utf8')

describe('the hints of Kubo’s API', () => {
  it('name only commands that exist', async () => {
    const reference = await read('docs/reference/commands.md')
    const commands = [...reference.matchAll(/^#+ `?(?:kairos )?([a-z -]+)`?$/gm)].map(([, name]) => name)
    const files = await readdir(new URL('../../../../node/extras/files/kubo', import.meta.url))
    const source = (await Promise.all(files.map((file) => read(`node/extras/files/kubo/${file}`)))).join('')
    const named = [...source.matchAll(/`kairos((?: [a-z][a-z-]*)+)/g)].map(([, words]) => words.trim())
    expect(named).to.include('peer ls')
    expect(named.filter((name) => name !== 'help' && !commands.includes(name))).to.deep.equal([])
  })
})
