import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { NodeContext } from '../../../../../node/base/host/node-context.ts'
import { ApiHost } from '../../../../../node/base/http/server.ts'
import { create } from '../../../../../node/ops/status/monitoring/service.ts'
import { createLog } from '../../../../../node/base/telemetry/log.ts'
import { createMetrics } from '../../../../../node/base/telemetry/metrics.ts'
import { ask as askWith } from '../../../../helpers/api/start-api.ts'
import { ROOT } from '../../../../helpers/kairos.ts'
import { freePort, holdPort } from '../../../../helpers/ports.ts'

describe('monitoring', () => {
  const metrics = createMetrics()
  metrics.gauge('kairos_node_ready_ratio', '1 when ready, else 0').set(1)
  const reasons = ['no peer is connected']
  const { api } = new ApiHost({ token: '', log: createLog({ level: 'silent', format: 'structured' }) }).hooks
  const node = { api, metrics, operations: { readiness: () => ({ ready: reasons.length === 0, reasons }) } }
  const open = (port?: number) =>
    create(node as unknown as NodeContext, { host: '127.0.0.1', ...(port === undefined ? {} : { port }) })

  it('answers without a token what a scraper and a probe ask, and nothing else', async () => {
    const port = await freePort()
    const ask = async (path: string) => {
      const answer = await fetch(`http://127.0.0.1:${port}${path}`)
      return [answer.status, await answer.text()]
    }
    const running = open(port)
    await running.start?.()
    try {
      expect(await ask('/healthz')).to.deep.equal([200, '{"alive":true}\n'])
      expect(await ask('/readyz')).to.deep.equal([503, '{"ready":false,"reasons":["no peer is connected"]}\n'])
      reasons.pop()
      expect(await ask('/readyz?verbose')).to.deep.equal([200, '{"ready":true,"reasons":[]}\n'])
      expect((await ask('/metrics'))[1]).to.contain('\nkairos_node_ready_ratio 1\n')
      const probe = { method: 'OPTIONS', headers: { host: 'any.example' } }
      expect((await askWith({ url: `http://127.0.0.1:${port}` }, '/healthz', probe)).status).to.equal(200)
      for (const path of ['/api/v1/status', '/constructor', '/']) expect((await ask(path))[0], path).to.equal(404)
    } finally {
      await running.stop?.()
    }
    expect(await ask('/healthz').catch(() => 'closed')).to.equal('closed')
  })

  it('has no port unless told, and says when its port is taken', async () => {
    expect(open()).to.deep.equal({})
    const { port, release } = await holdPort(0)
    const failure = await open(port)
      .start?.()
      .catch((error: unknown) => error)
    await release()
    expect(failure).to.have.property('code', 'E_PORT_TAKEN')
  })

  it('has alerts and a dashboard about metrics that a node has', () => {
    const files = ['alerts.yml', 'grafana/kairos.json'].map((file) =>
      readFileSync(join(ROOT, 'bootstrap/monitoring', file), 'utf8'),
    )
    const known = readFileSync(join(ROOT, 'docs/reference/metrics.md'), 'utf8').match(/\bkairos_[a-z_]+/g)!
    const used = new Set(
      files
        .join()
        .match(/\bkairos_[a-z_]+/g)!
        .map((name) => name.replace(/_seconds_bucket$/, '_seconds')),
    )
    expect(used.size).to.be.above(20)
    expect([...used].filter((name) => !known.includes(name))).to.deep.equal([])
  })
})
