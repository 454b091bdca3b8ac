import { expect } from 'chai'
import { readFileSync } from 'node:fs'
import { declaredList } from '../../../node/base/host/catalog.ts'
import '../../../node/features.ts'

describe('the typed events of the library', () => {
  it('has a type for the data of every event that a feature declares', () => {
    const source = readFileSync(new URL('../../../node/app/library/node/events.ts', import.meta.url), 'utf8')
    const typed = Array.from(source.matchAll(/^ {4}'?([\w.]+)'?:/gm), ([, type]) => type)
    expect(typed).to.have.members([...declaredList('events'), 'gap'])
  })
})
