import { randomBytes } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { expect } from 'chai'
import { MIN_RATE_BYTES } from '../../../node/base/config/sections-node.ts'
import { Household } from '../../helpers/cell/household.ts'
import { eventually } from '../../helpers/processes.ts'

/** Together they want more files at once than a device serves. */
const FOLDERS = ['a', 'b', 'c', 'd', 'e']
const FILES = 8

describe('two laptops that sync several folders directly over the slowest line', function () {
  this.timeout(1_200_000)
  let mesh: Household
  const at = (node: string, ...path: string[]) => mesh.stage.path(`${node}-${path.join('/')}`)
  const has = (node: string, path: string, bytes: Buffer) =>
    existsSync(at(node, path)) && readFileSync(at(node, path)).equals(bytes)

  before(async () => {
    mesh = await Household.open()
    await mesh.found('desk')
    for (const node of ['ash', 'bay']) await mesh.join(node, 'desk', '--role', 'light')
    for (const name of FOLDERS) {
      mkdirSync(at('desk', name))
      await mesh.did('desk', 'folder', 'add', at('desk', name), '--name', name)
      for (const node of ['ash', 'bay']) await mesh.did('desk', 'folder', 'share', name, node, '--as', 'writer')
      for (const node of ['ash', 'bay']) {
        await mesh.did(node, 'folder', 'join', name, at(node, name))
        await mesh.did(node, 'folder', 'status', name, '--wait')
      }
    }
    await mesh.connect('ash', 'bay')
    await mesh.end('desk')
  })
  after(() => mesh.close())

  for (const [node, key] of [
    ['ash', 'upload_rate_bytes'],
    ['bay', 'download_rate_bytes'],
  ] as const)
    it(`hand everything over under network.${key}, and keep hearing each other`, async () => {
      await mesh.did(node, 'config', 'set', `network.${key}`, `${MIN_RATE_BYTES}`)
      const paths = FOLDERS.flatMap((name) => Array.from({ length: FILES }, (_, count) => `${name}/${key}-${count}`))
      const files = new Map(paths.map((path, count) => [path, randomBytes(count === 0 ? 2_500_000 : 400_000)]))
      for (const [path, bytes] of files) writeFileSync(at('ash', path), bytes)
      await eventually('the limit holds', async () => (await mesh.kairos(node, 'status')).stdout.includes(key), 60_000)
      const arrive = async () => {
        for (const [path, bytes] of files) if (has('bay', path, bytes)) files.delete(path)
        for (const name of FOLDERS) {
          const { direct } = JSON.parse((await mesh.kairos('bay', 'folder', 'status', name, '--json')).stdout)
          expect(direct.devices.find((device) => device.name === 'ash').state).not.to.equal('absent')
          expect(direct.waiting).to.deep.equal([])
        }
        return files.size === 0
      }
      await eventually('bay has every file', () => delay(5000).then(arrive), 400_000)
      await mesh.did(node, 'config', 'set', `network.${key}`, '')
    })
})
