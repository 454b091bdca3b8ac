import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { expect } from 'chai'
import { de } from '../../../../../node/extras/app/page/browser/words/de.ts'
import { inFull } from '../../../../helpers/in-full.ts'

const FOLDER = fileURLToPath(new URL('../../../../../node/extras/app/page/browser/', import.meta.url))
const NODE = new URL('../../../../../node/', import.meta.url)
/** The page translates the phrases of these files, which the command line uses too. */
const SHARED = [
  'base/cli/rhythm-text.ts',
  'sensing/coherence/overview/words.ts',
  'records/journal/sentences.ts',
  'records/journal/deeds.ts',
]

describe('the texts of the page', () => {
  const texts = Object.entries(de)

  it('have the same values in each language', () => {
    const valuesIn = (text: string) => [...text.matchAll(/\{\d\}/g)].map(([value]) => value).toSorted()
    for (const [english, german] of texts) expect(valuesIn(german), english).to.deep.equal(valuesIn(english))
  })

  inFull.it('are said somewhere', () => {
    const files = readdirSync(FOLDER, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'))
    const code = files.filter((name) => !name.startsWith('words')).map((name) => readFileSync(FOLDER + name, 'utf8'))
    const said = [...code, ...SHARED.map((name) => readFileSync(new URL(name, NODE), 'utf8'))].join('\n')
    const unsaid = texts.map(([english]) => english).filter((english) => !said.includes(`'${english}'`))
    expect(unsaid).to.deep.equal([])
  })
})
