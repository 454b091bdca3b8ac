import { expect } from 'chai'
import { decodeText } from '../../../../../node/extras/compute/learn/csv.ts'
import { readExamples } from '../../../../../node/extras/compute/learn/examples.ts'
import { Slices } from '../../../../../node/extras/compute/learn/slices.ts'

const PLAN = { label: 'kind', classes: ['0', 'a b'], columns: ['x', 'y'], center: 0, scale: [1, 2] }

async function read(text, plan = PLAN) {
  const reading = { needsLabel: true, embed: async (_, words) => [words.length, 4], slices: new Slices() }
  const examples = await readExamples(decodeText(Buffer.from(text)), plan, reading)
  return examples.map(({ inputs, label }) => [...inputs, label])
}
const faultOf = (text) => read(text).then(String, ({ message }) => message)

describe('training rows', () => {
  const FORMS = {
    plain: 'x,y,kind\n1.5,4,0\n-2,1e1,a b\n',
    'a byte order mark and CRLF': '\uFEFFx,y,kind\r\n1.5,4,0\r\n-2,10,a b',
    'semicolons and decimal commas': 'sep=;\nx;y;kind\n1,5;4;0,0\n-2;10;a b\n',
    'a title, empty rows and quotes': 'My data,,\n\n"x","y","kind"\n"1.5",4,0\n,,\n -2 , 10 ,"a b"\n\n',
    'other columns in another order': 'Kind\tnote\tY\tX\t\r0\t"two\nlines, ""quoted"""\t4\t1.5\t\ra b\t\t10\t-2\t\r',
    'UTF-16': Buffer.from('\uFEFFx,y,kind\n1.5,4,0\n-2,10,a b\n', 'utf16le'),
  }
  for (const [name, text] of Object.entries(FORMS))
    it(`are read from a file: ${name}`, async () => {
      expect(await read(text)).to.eql([
        [1.5, 2, 1, 0],
        [-2, 5, 1, 1],
      ])
    })

  it('are reported by line without their values', async () => {
    expect(await faultOf('x,y,kind\n1,2,0\n\nsecret,2,0\n1,,0\n1,2\n1,2,secret\n0x10,1e999,0\n')).to.equal(
      'line 4: x is not a number; line 5: y is empty; line 6: 2 fields where the header has 3; ' +
        "line 7: kind is not one of the plan's classes; line 8: x is not a number",
    )
    expect(await faultOf('x,y,kind\n1,2,0\n"1,2,0\n')).to.include('line 3: a quotation mark is never closed')
    expect(await faultOf('x,y,kind\n"1,234",2,0\n')).to.include('line 2: x has a comma')
    expect(await faultOf('x,kind\n1,0\n')).to.include('needed columns: y')
    expect(await faultOf('')).to.include('empty')
  })

  it('can be embeddings of a text column', async () => {
    const plan = { ...PLAN, columns: undefined, embed: { model: 'tiny', column: 'text', dimensions: 2 } }
    expect(await read('text,kind\n"a, b",0\n', plan)).to.eql([[4, 2, 1, 0]])
  })
})
