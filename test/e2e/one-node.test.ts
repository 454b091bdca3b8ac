import { expect } from 'chai'
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { ROOT } from '../helpers/kairos.ts'
import { eventually } from '../helpers/processes.ts'
import { baseImage, docker, findCompose, LABELS, LONE_PROJECTS, succeeds, TODAY } from './engine.ts'

const IMAGE = 'kairos-mesh:one-node'
const [FIRST, SECOND] = LONE_PROJECTS as [string, string]

function compose(project: string, args: string[], variables = {}): string {
  const [program, ...plugin] = findCompose()
  const own = { KAIROS_IMAGE: IMAGE, KAIROS_BASE: baseImage(), KAIROS_NAME: project, KAIROS_PORT: '127.0.0.1:' }
  const env = { ...process.env, ...own, COMPOSE_PROJECT_NAME: project, ...variables }
  const options = { cwd: join(ROOT, 'bootstrap/one-node'), env, maxBuffer: 2 ** 28, stdio: 'pipe' } as const
  return execFileSync(program!, [...plugin, ...args], options)
    .toString()
    .trim()
}
const kairos = (project: string, ...args: string[]) => compose(project, ['exec', '-T', 'kairos', 'kairos', ...args])
const awaitReady = (project: string) =>
  eventually(`${project} is ready`, async () => {
    const id = compose(project, ['ps', '-q'])
    const status = succeeds('docker', 'exec', id, 'kairos', 'status') && JSON.parse(kairos(project, 'status', '--json'))
    return status.ready && status
  })

describe('the Compose file for one node', () => {
  before(() => void succeeds('docker', 'rmi', '-f', IMAGE))
  after(() => [SECOND, FIRST].map((project) => compose(project, ['down', '--volumes'])))

  it('builds its image and creates a mesh at the first attempt', async () => {
    compose(FIRST, ['up', '-d'])
    await awaitReady(FIRST)
    expect(compose(FIRST, ['port', 'kairos', '18789'])).to.match(/^127\.0\.0\.1:\d+$/)
  })

  it('joins with a ticket from the environment, and is the same node in a new container without it', async () => {
    const meet = () => docker('network', 'connect', `${FIRST}_default`, compose(SECOND, ['ps', '-a', '-q']))
    const ticket = { KAIROS_TICKET: kairos(FIRST, 'invite', '--role', 'light', '-q') }
    compose(SECOND, ['up', '--no-start'], ticket)
    meet()
    compose(SECOND, ['start'], ticket)
    const { peerId } = await awaitReady(SECOND)
    expect(kairos(FIRST, 'peers')).to.contain(SECOND)
    compose(SECOND, ['up', '-d', '--force-recreate'])
    meet()
    expect(await awaitReady(SECOND)).to.include({ peerId })
  })
})

describe('the container of a pod that waits for its ticket', () => {
  it('passes its hook and ends at SIGTERM', async () => {
    const set = parse(readFileSync(join(ROOT, 'bootstrap/kubernetes/base/stateful-set.yaml'), 'utf8'))
    const [{ args, lifecycle }] = set.spec.template.spec.containers
    const flags = ['--label', Object.keys(LABELS)[0]!, '--network', 'none', '-e', 'POD=kairos-1', '--entrypoint', 'sh']
    const id = docker('run', '-d', ...flags, TODAY, '-c', args[0])
    await eventually('it waits', async () => docker('logs', id).includes('waits for the secret'))
    docker('exec', id, ...lifecycle.preStop.exec.command)
    docker('stop', id)
    expect(docker('inspect', '-f', '{{.State.ExitCode}}', id), 'it was killed').not.to.equal('137')
  })
})
