import { expect } from 'chai'
import { shownVerbs } from '../../../../node/base/cli/help.ts'
import { verbIn } from '../../../../node/base/cli/typed-words.ts'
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
    ...(names.includes('set') && !names.includes('get') && path !== 'kairos signal' ? ['set without get'] : []),
    ...group.options.filter(({ hidden, long }) => !hidden && OTHER_LIFETIMES.test(long)).map(({ long }) => long),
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

  it('of earlier releases lead to the help of today, which omits them', async () => {
    expect((await kairosHere(['help', 'members', 'rm'])).stdout).to.match(/^Usage: kairos member rm /)
    expect((await kairosHere(['help', '--all'])).stdout).not.to.match(/^ {2}members\b|\w\|\w/m)
  })

  for (const [verb, released, lifetime] of [
    ['invite', '--expires=2h', '2h'],
    ['add', '--expire-in=30d', '30d'],
    ['pin add', '--expire-in=never', 'never'],
    ['kv set', '--ttl=1h', '1h'],
    ['lock', '--ttl=1m', '1m'],
    ['tally open', '--days=14', '2w'],
  ])
    it(`give ${verb} --for ${lifetime} the meaning of ${released}`, async () => {
      const flagsOf = async (...args: string[]) => {
        const command = verbIn(await createWholeProgram(memoryIo()), verb.split(' '))
        expect(command.parseOptions(args).unknown).to.deep.equal([])
        return command.opts()
      }
      expect(await flagsOf('--for', lifetime)).to.deep.equal(await flagsOf(released))
    })
})
