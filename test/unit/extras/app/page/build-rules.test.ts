import { fileURLToPath } from 'node:url'
import { expect } from 'chai'
import { build } from 'esbuild'
import { roomStyles, withoutNodeGlobals } from '../../../../../bootstrap/build/page-rules.js'

const SOURCE = fileURLToPath(new URL('../../../../../node/extras/app/page/browser/', import.meta.url))

describe('the build of the page', () => {
  it('refuses a global of Node, but not a variable of that name', async () => {
    const outcome = (contents: string) =>
      build({ stdin: { contents }, write: false, logLevel: 'silent', plugins: [withoutNodeGlobals] }).then(
        () => 'built',
        ({ message }) => message,
      )
    expect(await outcome('alert(Buffer.from("a"))')).to.include('uses Buffer, which a browser lacks')
    expect(await outcome('alert((process) => process.id)')).to.equal('built')
  })

  it('confines the rules of a room to its elements', async () => {
    const plugins = [roomStyles(SOURCE, 'rooms/mesh')]
    const { outputFiles } = await build({ entryPoints: [`${SOURCE}rooms.css`], write: false, minify: true, plugins })
    expect(outputFiles[0].text).to.match(/\.over:where\([\w,-]*practice-room/)
    expect(outputFiles[0].text).not.to.match(/[},]\.[\w-]+\{/)
  })
})
