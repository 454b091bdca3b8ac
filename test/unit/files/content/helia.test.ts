import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { expect } from 'chai'
import { build } from 'esbuild'
import { HELIA_FOR_LIBRARY } from '../../../../bootstrap/build/helia-light.js'
import { inFull } from '../../../helpers/in-full.ts'

/** Resolves what a fresh process loads besides files of ours, as package names. */
async function packagesLoadedBy(module: string): Promise<string[]> {
  const script = `
    import { registerHooks } from 'node:module'
    const seen = new Set()
    registerHooks({ load(url, context, next) { seen.add(url); return next(url, context) } })
    await import(${JSON.stringify(module)})
    await import('./node/files/content/helia-light.ts')
    console.log([...seen].flatMap((url) => /.*node_modules\\/((?:@[^/]+\\/)?[^/]+)/.exec(url)?.[1] ?? []).join(' '))`
  const cwd = fileURLToPath(new URL('../../../..', import.meta.url))
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script], { cwd })
  return [...new Set(stdout.trim().split(' '))]
}

describe('the content service', () => {
  it('gets a Helia in the library that imports none of the packages that an installation leaves out', async () => {
    const entryPoints = ['node/files/content/helia-light.ts']
    const [{ text }] = (await build({ ...HELIA_FOR_LIBRARY, entryPoints, write: false })).outputFiles
    expect(text).to.include('function createHeliaLight(')
    expect(text.match(/(from|import) ?"(helia|@helia\/(http|libp2p)|node:module)"/g)).to.equal(null)
  })

  inFull.it(
    'loads bitswap, but no WebRTC, HTTP gateways, second libp2p, and UnixFS and CAR only when used (memory of an idle node)',
    async () => {
      const loaded = await packagesLoadedBy(new URL('../../../../node/files/content/content.ts', import.meta.url).href)
      expect(loaded).to.include.members(['helia', '@helia/bitswap'])
      const unwanted = new Set([
        '@helia/libp2p',
        '@helia/unixfs',
        '@ipld/car',
        '@helia/http',
        '@libp2p/webrtc',
        '@helia/delegated-routing-client',
        'libp2p',
      ])
      expect(loaded.filter((name) => unwanted.has(name))).to.deep.equal([])
    },
  )
})
