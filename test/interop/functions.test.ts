import { symlink, writeFile } from 'node:fs/promises'
import { resolve } from 'node:path'
import { expect } from 'chai'
import { APPS, REQUESTS, seenOf } from '../helpers/compute/function-apps.ts'
import { startGateway } from '../helpers/content/gateway.ts'
import { Stage } from '../helpers/processes.ts'
import { startWorkerd } from './workerd.ts'

describe('a function on the gateway', () => {
  let stage: Stage
  let port: number

  before(async () => {
    stage = await Stage.open()
    ;({ port } = await startGateway(stage, 'one'))
    await symlink(resolve('node_modules'), stage.path('node_modules'))
  })
  after(() => stage?.close())

  for (const [name, source] of Object.entries(APPS))
    it(`gives the answers that an application of ${name} gives under workerd`, async () => {
      const file = stage.path(`${name}.js`)
      await writeFile(file, source)
      await stage.did('one', ['function', 'deploy', name, file])
      const workerd = await startWorkerd(file)
      try {
        for (const [path, init] of REQUESTS) {
          const headers = { ...init?.headers, cookie: 'c=3', 'x-forwarded-host': `${name}.fn.localhost` }
          const seen = async (at: number) =>
            seenOf(await fetch(`http://127.0.0.1:${at}/${path}`, { ...init, headers, redirect: 'manual' }))
          expect(await seen(port), path).to.deep.equal(await seen(workerd.port))
        }
      } finally {
        await workerd.stop()
      }
    })
})
