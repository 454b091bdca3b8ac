import { spawnSync } from 'node:child_process'
import { globSync, statSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { freePort } from '../../helpers/ports.ts'
import { startServer } from '../../interop/programs.ts'

/** Undefined if `influxd` is not on the PATH. */
export const INFLUXDB_VERSION = /v(1\.[\d.]+)/.exec(`${spawnSync('influxd', ['version']).stdout}`)?.[1]

/** Starts InfluxDB 1 on loopback, without usage reports. It syncs its log before it answers a write, as it does by default. */
export async function startInfluxdb(directory: string) {
  const [port, rpcPort] = [await freePort(), await freePort()]
  const config = [
    // Debian's build has its own name for the switch.
    'reporting-enabled = false\nreporting-disabled = true',
    `bind-address = "127.0.0.1:${rpcPort}"`,
    `[meta]\ndir = "${directory}/meta"`,
    // A shard that gets no writes for two seconds is compacted into its final form.
    `[data]\ndir = "${directory}/data"\nwal-dir = "${directory}/wal"\ncache-snapshot-write-cold-duration = "2s"`,
    '[monitor]\nstore-enabled = false',
    `[http]\nbind-address = "127.0.0.1:${port}"\nlog-enabled = false`,
  ]
  await writeFile(`${directory}.conf`, config.join('\n'))
  const server = startServer('influxd', ['run', '-config', `${directory}.conf`])
  const url = `http://127.0.0.1:${port}`
  const bytesIn = (pattern: string): number =>
    globSync(`${directory}/${pattern}`).reduce(
      (sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0),
      0,
    )
  await server.until('InfluxDB listens', () => fetch(`${url}/ping`).catch(() => undefined))
  return {
    /** @returns the URL that takes line protocol for a new database */
    async create(database: string): Promise<string> {
      await (await fetch(`${url}/query?q=CREATE+DATABASE+${database}`, { method: 'POST' })).text()
      return `${url}/write?db=${database}`
    },
    /** The size of a database's TSM files, once its log is empty. */
    async storedBytes(database: string): Promise<number> {
      await server.until('InfluxDB has emptied its log', () => bytesIn(`wal/${database}/**/*.wal`) === 0)
      return bytesIn(`data/${database}/**/*.tsm`)
    },
    stop: () => server.stop('SIGKILL'),
  }
}
export type Influxdb = Awaited<ReturnType<typeof startInfluxdb>>
