import { expect } from 'chai'
import { z } from 'zod'
import { FEATURES } from '../../../../node/features.ts'
import { hasPath } from '../../../../node/base/host/on-demand.ts'
import { routesOf } from '../../../../node/app/start/api-document.ts'
import { OWNER } from '../../../../node/base/http/caller.ts'
import { defineRoute } from '../../../../node/base/http/route.ts'
import { serve } from '../../../../node/base/http/serve.ts'
import { ApiHost } from '../../../../node/base/http/server.ts'
import { nothing } from '../../../../node/base/http/shapes.ts'
import { configSchema } from '../../../../node/app/start/configuration.ts'
import { createLog } from '../../../../node/base/telemetry/log.ts'
import { createMetrics } from '../../../../node/base/telemetry/metrics.ts'
import { ask } from '../../../helpers/api/start-api.ts'

describe('routes that are loaded on demand', () => {
  const answers = { document: z.object({ isHere: z.boolean() }) }
  const route = defineRoute({
    method: 'GET',
    path: '/late',
    policy: 'none',
    summary: 'Late.',
    params: nothing,
    answers,
  })
  let host, api, loads

  beforeEach(async () => {
    loads = 0
    const load = async () => (loads++, { routes: [route], handlers: [serve(route, () => ({ isHere: true }))] })
    const core = { ...route, path: '/core' }
    const loadCore = async () => ({ routes: [core], handlers: [serve(core, () => ({ isHere: true }))] })
    const config = configSchema.parse({ api: { port: 0 } })
    host = new ApiHost({
      config,
      token: 't',
      metrics: createMetrics(),
      log: createLog({ level: 'silent', format: 'structured' }),
    })
    api = host.serve({
      handlers: [],
      groups: [
        { has: (path) => path.startsWith('/late'), isOpen: (path) => path === '/late', load },
        { has: (path) => path === '/core' || path === '/later', startsNothing: true, load: loadCore },
      ],
    })
    await api.start()
  })
  afterEach(() => api.stop())

  it('are loaded by the first request for one of their paths, and by no other', async () => {
    expect([(await fetch(`${api.url}/other`)).status, loads]).to.deep.equal([404, 0])
    expect(await (await fetch(`${api.url}/late`)).json()).to.deep.equal({ isHere: true })
    expect([(await fetch(`${api.url}/later`)).status, loads]).to.deep.equal([404, 1])
  })

  it('are loaded only for a valid token, unless the path is open', async () => {
    const status = async (authorization) => (await fetch(`${api.url}/later`, { headers: { authorization } })).status
    expect([await status('Bearer wrong'), loads]).to.deep.equal([401, 0])
    expect([await status('Bearer t'), loads]).to.deep.equal([404, 1])
  })

  it('answer their first request like any later one if they start nothing', async () => {
    const headers = { authorization: 'Bearer wrong', connection: 'upgrade', upgrade: 'websocket' }
    const { status, body } = await ask(api, '/core', { headers })
    expect([status, JSON.parse(body)]).to.deep.equal([200, { isHere: true }])
  })

  it('lie within the paths of a feature that starts with the node, and upgrade no connection there', async () => {
    for (const { routePaths: paths, routes } of FEATURES.filter((one) => one.routePaths))
      for (const { path, answers } of await routesOf({ routes }))
        expect([hasPath({ paths }, path), answers.upgrade], path).to.deep.equal([true, undefined])
  })

  it('have an open path if they need no token', async () => {
    for (const { onDemand, routes } of FEATURES.filter((one) => one.onDemand && one.routes))
      for (const { path, policy } of await routesOf({ routes }))
        if (policy === 'none') expect(hasPath({ paths: onDemand.openPaths ?? [] }, path), path).to.equal(true)
  })

  it('are loaded by concurrent calls within the process', async () => {
    const call = () => host.hooks.api.call(route, {}, { caller: OWNER })
    expect(await Promise.all([call(), call()])).to.deep.equal([
      { document: { isHere: true } },
      { document: { isHere: true } },
    ])
  })
})
