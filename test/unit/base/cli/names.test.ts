import { expect } from 'chai'
import { shownVerbs } from '../../../../node/base/cli/help.ts'
import { kairosHere } from '../../../helpers/here.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { memoryIo } from '../../../helpers/memory-io.ts'
import { createWholeProgram } from '../../../helpers/whole-program.ts'

const SYNONYMS = ['put', 'list', 'del', 'delete', 'remove', 'info', 'describe', 'inspect']
const OTHER_LIFETIMES = /^--(ttl|expir.*|days|lifetime|valid.*|duration)$/
const SINGULARS_IN_S = ['status', 'genesis', 'chaos', 'witness', 'https', 'ls']

function faultsOf(group, path: string): string[] {
  const verbs = shownVerbs(group)
  const names = verbs.map((verb) => verb.name())
  const isPlural = (name: string) => group.parent === null && name.endsWith('s') && !SINGULARS_IN_S.includes(name)
  const faults = [
    ...names.filter((name) => SYNONYMS.includes(name) || isPlural(name)),
    ...(names.includes('set') && !names.includes('get') && !/^kairos (signal|space)$/.test(path)
      ? ['set without get']
      : []),
    ...group.options.filter(({ long }) => OTHER_LIFETIMES.test(long)).map(({ long }) => long),
  ]
  return [
    ...faults.map((fault) => `${path} ${fault}`),
    ...verbs.flatMap((verb) => faultsOf(verb, `${path} ${verb.name()}`)),
  ]
}

describe('the names of commands', () => {
  inFull.it('follow the rule of the manual in every verb', async () => {
    expect(faultsOf(await createWholeProgram(memoryIo()), 'kairos')).to.deep.equal([])
  })

  it('in the plural lead to the help of the singular, which omits them', async () => {
    expect((await kairosHere(['help', 'members', 'rm'])).stdout).to.match(/^Usage: kairos member rm /)
    expect((await kairosHere(['help', '--all'])).stdout).not.to.match(/^ {2}members\b|\w\|\w/m)
  })
})
