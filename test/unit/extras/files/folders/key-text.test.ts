import assert from 'node:assert/strict'
import { findKeys, formatIdentity, identityOf } from '../../../../../node/extras/files/folders/format/index.ts'

describe('a saved recovery key', () => {
  const key = formatIdentity(identityOf(Buffer.from('a fixed secret of thirty-two b..')))
  const read = (saved: string | Buffer) => findKeys(Buffer.from(saved).toString('latin1')).map(formatIdentity)
  const wrapped = (gap: string) => key.replace(/.{20}/g, `$&${gap}`)
  const FORMS = {
    'from PowerShell': Buffer.from(`\ufeff${key}\r\n`, 'utf16le'),
    'in big-endian UTF-16': Buffer.from(key, 'utf16le').swap16(),
    'among notes in Windows-1252': Buffer.from(`Schlüssel: "${key}"\rKeep it safe`, 'latin1'),
    'in lower case': `\ufeff${key.toLowerCase()}`,
    'with typographic dashes and invisible spaces': wrapped('\u200b\u00a0').replaceAll('-', '–'),
    'quoted in a mail': wrapped('\r\n> '),
    'wrapped in JSON': JSON.stringify({ notes: wrapped('\n') }),
    'in HTML': `<p>${wrapped('<br>&nbsp;')}</p>`,
    'twice in a CSV export': `name,password,notes\nphotos,${key},${key}\n`,
    'typed from paper': key.replaceAll('0', 'O').replaceAll('L', '1'),
  }
  for (const [form, saved] of Object.entries(FORMS)) it(`is read ${form}`, () => assert.deepEqual(read(saved), [key]))

  it('is found beside other keys, and below the locator line that stored key files have', () => {
    const other = formatIdentity(identityOf())
    assert.deepEqual(read(`# locator: ${'07'.repeat(32)}\n${key}\n${other}`), [key, other])
    assert.equal(read(`# ${formatIdentity(identityOf())}\n${key}`)[0], key)
  })

  it('is refused with the cause if it is empty, absent, cut short or mistyped', () => {
    assert.throws(() => read('\n'), /is empty/)
    assert.throws(() => read('a shopping list'), /holds no recovery key/)
    for (const bad of [key.slice(0, -1), key.replace('KEY-1', 'KEY-1Q')])
      assert.throws(() => read(bad), /typing mistake/)
  })
})
