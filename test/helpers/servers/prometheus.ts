import { spawnSync } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { expect } from 'chai'
import { startServer } from '../../interop/programs.ts'
import { freePort } from '../ports.ts'
import type { Stage } from '../processes.ts'
import { callApi } from '../sensing/kept-readings.ts'

export const hasPrometheus = (): boolean => spawnSync('prometheus', ['--version']).status === 0

/** Starts a Prometheus on loopback that scrapes nothing, and reads the signals of a node whose names begin with `home`. */
export async function startPrometheus(stage: Stage, node: string) {
  const token = await stage.did(node, 'token create grafana --allow readings.read:home --for 365d -q'.split(' '))
  const remote = {
    url: new URL('/api/v1/prometheus/read', (await callApi(stage, node, '/ping')).url),
    read_recent: true,
    filter_external_labels: false,
    authorization: { credentials: token.trim() },
  }
  await writeFile(stage.path('prometheus.yml'), JSON.stringify({ remote_read: [remote] }))
  const address = `127.0.0.1:${await freePort()}`
  const files = [`--config.file=${stage.path('prometheus.yml')}`, `--storage.tsdb.path=${stage.path('tsdb')}`]
  const server = startServer('prometheus', [...files, `--web.listen-address=${address}`])
  const isReady = async () => (await fetch(`http://${address}/-/ready`).catch(() => undefined))?.ok
  await server.until('Prometheus is ready', isReady)
  return {
    /** Asks for one value a minute. Times are Unix seconds. */
    async range(query: string, start: number, minutes: number) {
      const search = new URLSearchParams({ query, start, end: start + 60 * (minutes - 1), step: 60 })
      const { data, warnings } = await (await fetch(`http://${address}/api/v1/query_range?${search}`)).json()
      expect(warnings).to.equal(undefined)
      return data.result.map(({ metric, values }) => ({ metric, values: values.map(([, text]) => Number(text)) }))
    },
    stop: () => server.stop('SIGKILL'),
  }
}
