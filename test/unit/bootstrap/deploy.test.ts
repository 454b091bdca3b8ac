import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { EXIT } from '../../../node/base/host/error-kinds.ts'
import { ROOT } from '../../helpers/kairos.ts'

const read = (name: string) => readFileSync(join(ROOT, 'bootstrap', name), 'utf8')

describe('the files to deploy with', () => {
  it('have a disruption budget that counts the pods: without a selector of its own it would count none', () => {
    const [{ pairs }] = parse(read('kubernetes/base/kustomization.yaml')).labels
    const { selector } = parse(read('kubernetes/base/disruption-budget.yaml')).spec
    expect(selector).to.deep.equal({ matchLabels: pairs })
  })

  it('use an image that was loaded into the cluster', () => {
    for (const file of ['base/stateful-set.yaml', 'autoscale/light-nodes.yaml'])
      expect(parse(read(`kubernetes/${file}`)).spec.template.spec.containers[0].imagePullPolicy).to.equal(
        'IfNotPresent',
      )
  })

  it('let Node use memory protection keys under systemd', () => {
    const [, calls = ''] = /^SystemCallFilter=(.*)$/m.exec(read('systemd/kairos.service')) ?? []
    expect(calls.split(' ')).to.include.members(['pkey_alloc', 'pkey_free', 'pkey_mprotect'])
  })

  it('let systemd keep the node when the kernel kills a runner for memory', () => {
    expect(read('systemd/kairos.service')).to.match(/^OOMPolicy=continue$/m)
  })

  it('put the data folders of the package into the image too', () => {
    const { files } = JSON.parse(read('../package.json')) as { files: string[] }
    const needed = files.filter((name) => name.startsWith('bootstrap/')).map((name) => `!${name}`)
    expect(read('../.dockerignore').split('\n')).to.include.members(needed)
  })

  it('let systemd restart no node that a restart cannot help', () => {
    const [, codes = ''] = /^RestartPreventExitStatus=(.*)$/m.exec(read('systemd/kairos.service')) ?? []
    const { invalid, refused, io, denied, usage } = EXIT
    expect(codes.split(' ').map(Number)).to.deep.equal([invalid, refused, io, denied, usage])
  })
})
