import { symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'chai'
import { APPS, REQUESTS, seenOf } from '../helpers/compute/function-apps.ts'
import { startGateway } from '../helpers/content/gateway.ts'
import { Stage } from '../helpers/processes.ts'
import { PACKAGES, PROGRAMS, TSCONFIG } from './function-programs.ts'
import { installPackages } from './npm.ts'
import { startWorkerd } from './workerd.ts'

describe('a function on the gateway', () => {
  let stage: Stage
  let port: number

  before(async () => {
    stage = await Stage.open()
    ;({ port } = await startGateway(stage, 'one'))
    const { folder } = await installPackages(...PACKAGES)
    await symlink(join(folder, 'node_modules'), stage.path('node_modules'))
    await writeFile(stage.path('tsconfig.json'), JSON.stringify(TSCONFIG))
  })
  after(() => stage?.close())

  /** @returns the status of the last answer */
  async function compare(name: string, source: string, requests: typeof REQUESTS): Promise<unknown> {
    const file = stage.path(`${name}.tsx`)
    await writeFile(file, source)
    await stage.did('one', ['function', 'deploy', name, file])
    const workerd = await startWorkerd(file)
    let status: unknown
    try {
      for (const [path, init] of requests) {
        const headers = { ...init?.headers, cookie: 'c=3', 'x-forwarded-host': `${name}.fn.localhost` }
        const seen = async (at: number) =>
          seenOf(await fetch(`http://127.0.0.1:${at}/${path}`, { ...init, headers, redirect: 'manual' }))
        const [ours, theirs] = [await seen(port), await seen(workerd.port)]
        expect(ours, path).to.deep.equal(theirs)
        ;[status] = ours
      }
      return status
    } finally {
      await workerd.stop()
    }
  }

  for (const [name, source] of Object.entries(APPS))
    it(`gives the answers that an application of ${name} gives under workerd`, () => compare(name, source, REQUESTS))

  for (const [name, source] of Object.entries(PROGRAMS))
    it(`computes what workerd computes: ${name}`, async () => {
      expect(await compare(name, source, [['']])).to.equal(200)
    })
})
