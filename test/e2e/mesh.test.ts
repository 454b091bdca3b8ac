import { expect } from 'chai'
import { execFile } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { NODES } from '../../bootstrap/local-mesh/plan.ts'
import type { EpochDocument, StatusDocument, ValidatorsDocument } from '../../node/app/start/operations.ts'
import { ROOT } from '../helpers/kairos.ts'
import { Equivocator } from '../helpers/chain/mesh-equivocator.ts'
import { MeshMember } from '../helpers/chain/mesh-member.ts'
import { eventually } from '../helpers/processes.ts'
import { baseImage, findCompose, PROJECT } from './engine.ts'

const READY_MS = 600_000
const run = promisify(execFile)
/** The image does not exist at first, so Compose builds it with its own builder, as it does for a user. */
const IMAGE = 'kairos-mesh:compose'
const env = { ...process.env, KAIROS_IMAGE: IMAGE, COMPOSE_PROJECT_NAME: PROJECT, COMPOSE_HTTP_TIMEOUT: '300' }

const compose = async (...args: string[]): Promise<string> => {
  const [program, ...plugin] = findCompose()
  return (await run(program!, [...plugin, ...args], { cwd: ROOT, env, maxBuffer: 2 ** 28 })).stdout
}
const docker = async (...args: string[]): Promise<string> => (await run('docker', args)).stdout.trim()
const containerOf = (name: string): Promise<string> => {
  const labels = [`project=${PROJECT}`, `service=${name}`].flatMap((is) => [
    '--filter',
    `label=com.docker.compose.${is}`,
  ])
  return docker('ps', '-a', '-q', ...labels)
}
const addressOf = async (name: string): Promise<string> => {
  const all = '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}'
  return (await docker('inspect', '-f', all, await containerOf(name))).split(' ')[0]!
}
const kairos = async (name: string, ...args: string[]): Promise<string> =>
  docker('exec', await containerOf(name), 'kairos', ...args)

/** Undefined while it cannot be asked. A node that is not ready says so by its exit code, too. */
const statusOf = (name: string): Promise<StatusDocument | undefined> =>
  kairos(name, 'status', '--json').then(
    (text) => JSON.parse(text) as StatusDocument,
    () => undefined,
  )

async function keepLogs(): Promise<void> {
  const folder = join(ROOT, '.kairos/e2e', PROJECT)
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'mesh.log'), await compose('logs', '--no-color'))
  console.log(`      the logs are in ${folder}`)
}

describe('the mesh of docker-compose.yml', () => {
  let began: number

  before(async () => {
    await compose('version').catch((cause) => {
      throw new Error('Docker Compose is missing: install the package docker-compose', { cause })
    })
    Object.assign(env, { KAIROS_BASE: baseImage() })
    await docker('rmi', '-f', IMAGE).catch(() => undefined)
    began = performance.now()
    await compose('up', '-d').catch(async (error) => {
      await keepLogs()
      throw error
    })
  })
  afterEach(async function () {
    if (this.currentTest?.state === 'failed') await keepLogs()
  })
  after(() => compose('down', '--volumes'))

  it('forms: nine nodes are ready and have the same chain, the light one through the relay', async () => {
    for (const { name } of NODES)
      await eventually(`${name} is ready`, async () => (await statusOf(name))?.ready, READY_MS)
    console.log(`      all nine are ready after ${Math.round((performance.now() - began) / 1000)} s`)
    const keepers = NODES.filter(({ role }) => role !== 'relay')
    const epochs = keepers.map(
      async ({ name }) => JSON.parse(await kairos(name, 'epoch', 'show', '1', '--json')) as EpochDocument,
    )
    expect(new Set((await Promise.all(epochs)).map(({ cid }) => cid)).size).to.equal(1)
  })

  it('tells the story of npm start: a signed lock, the dissenter, two pins, a glyph and a snapshot', async () => {
    const sights = [
      /signed the lock/,
      /names the dissenter delta-1/,
      /private, with \d copies/,
      /beta has read it/,
      /glyph show box/,
      /memory bafy/,
    ]
    const logs = () => compose('logs', '--no-color', 'story')
    for (const sight of sights) await eventually(String(sight), async () => sight.test(await logs()), READY_MS)
    await eventually('the light site is in step', async () => (await statusOf('light'))?.coherence?.collapsed, READY_MS)
  })

  it('puts out a validator that contradicts itself, and goes on', async () => {
    await eventually('delta is ready', async () => (await statusOf('delta-1'))?.ready, READY_MS)
    const directory = await mkdtemp(join(tmpdir(), 'kairos-liar-'))
    const honest = ['alpha-1', 'beta-1', 'gamma-1']
    const bootstrap = await Promise.all(honest.map(async (name) => `/ip4/${await addressOf(name)}/tcp/18789`))
    // Its operator takes the key out of the container, and lies with it.
    await compose('stop', 'delta-1')
    await docker('cp', `${await containerOf('delta-1')}:/data/.`, directory)
    await run('chown', ['-R', String(process.getuid!()), directory])
    const liar = await MeshMember.open({ directory, listen: '/ip4/0.0.0.0/tcp/0', bootstrap })
    const equivocator = new Equivocator(liar)
    try {
      for (const name of honest)
        await eventually(
          `it is out at ${name}`,
          async () =>
            (JSON.parse(await kairos(name, 'validators', '--json')) as ValidatorsDocument).out.includes(liar.peerId),
          READY_MS,
        )
      const { height } = (await eventually('beta answers', () => statusOf('beta-1'), READY_MS)).chain
      await eventually(
        'epochs go on',
        async () => ((await statusOf('beta-1'))?.chain.height ?? 0) > height + 2,
        READY_MS,
      )
    } finally {
      equivocator.stop()
      await liar.close()
      await rm(directory, { recursive: true })
    }
  })

  it('has its light node again when the relay is lost and a new one is in its place', async () => {
    const old = (await eventually('the relay', () => statusOf('relay'), READY_MS)).peerId
    // Who has filled the volumes holds them, too.
    await compose('rm', '-f', '-s', 'relay', 'guests', 'founders')
    await docker('volume', 'rm', `${PROJECT}_relay`)
    await kairos('alpha-1', 'members', 'rm', old)
    await compose('up', '-d', '--no-build')
    expect((await eventually('the new relay', () => statusOf('relay'), READY_MS)).peerId).to.not.equal(old)
    await eventually(
      'the light node is connected through it',
      async () => {
        const status = await statusOf('light')
        return status?.ready === true && status.peers.connected > 1
      },
      READY_MS,
    )
  })
})
