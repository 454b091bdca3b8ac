import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { placeInContainers } from '../../../bootstrap/local-mesh/containers.ts'
import { NODES } from '../../../bootstrap/local-mesh/plan.ts'
import { ROOT } from '../../helpers/kairos.ts'

interface Service {
  build?: unknown
  pull_policy?: string
  command?: unknown
  entrypoint?: string[]
  networks?: string[]
  volumes?: string[]
  profiles?: string[]
}

describe('docker-compose.yml', () => {
  const { services, volumes } = parse(readFileSync(join(ROOT, 'docker-compose.yml'), 'utf8'), { merge: true }) as {
    services: Record<string, Service>
    volumes: Record<string, unknown>
  }
  const nodes = Object.entries(services).filter(
    ([, { entrypoint, profiles }]) => entrypoint === undefined && profiles === undefined,
  )

  it('has the nodes of the local mesh, each with a volume of its own that its founding or invitation fills', () => {
    const names = NODES.map(({ name }) => name)
    expect(nodes.map(([name]) => name)).to.have.members(names)
    for (const [name, { volumes: own }] of nodes) expect(own, name).to.deep.equal([`${name}:/data`])
    expect(Object.keys(volumes)).to.include.members(names)
    for (const step of ['founders', 'guests'])
      expect(services[step]?.volumes, step).to.have.members(names.map((name) => `${name}:/mesh/${name}`))
  })

  it('builds its image once, and asks no registry for it', () => {
    const ours = Object.entries(services).filter(([, { profiles }]) => profiles === undefined)
    expect(ours.filter(([, { build }]) => build !== undefined).map(([name]) => name)).to.deep.equal(['founders'])
    for (const [name, service] of ours) expect(service.pull_policy, name).to.equal('never')
  })

  it('gives the story the volumes of the sites, and no others', () => {
    const sites = NODES.filter(({ sensor }) => sensor !== null)
    expect(services['story']?.volumes).to.have.members(sites.map(({ name }) => `${name}:/mesh/${name}`))
  })

  it('puts each node on a network with those that it is told to dial, and the light node with the relay alone', () => {
    const networksOf = Object.fromEntries(nodes.map(([name, { networks = [] }]) => [name, networks]))
    for (const { name, bootstrap } of placeInContainers('/mesh')) {
      const met = nodes.filter(
        ([other]) => other !== name && networksOf[other]!.some((one) => networksOf[name]!.includes(one)),
      )
      const dialled = met.map(([other]) => other).filter((other) => other !== 'light')
      expect(bootstrap, name).to.have.members(dialled.map((other) => `/dns4/${other}/tcp/18789`))
    }
    expect(networksOf['light']).to.deep.equal(['outside'])
  })
})
