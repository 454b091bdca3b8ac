import { expect } from 'chai'
import { parsePayload } from '../../../../node/sensing/signals/inputs/payload.ts'
import { SerialLines } from '../../../../node/sensing/signals/inputs/serial-lines.ts'

function read(chunks: (string | Buffer)[], field?: string, isMidLine = false) {
  const result = { values: [] as number[], bad: 0 }
  const lines = new SerialLines(
    { field },
    {
      onMessage(message) {
        const { values, problems } = parsePayload(message, { field })
        result.values.push(...values.filter((value) => !Number.isNaN(value)))
        result.bad += problems.length
      },
      onBad: () => result.bad++,
    },
  )
  if (isMidLine) lines.skipLine()
  for (const chunk of chunks) lines.push(Buffer.from(chunk))
  return result
}

describe('the lines of a serial port', () => {
  it('end in CR, LF or both, wherever the bytes are cut', () => {
    const text = '1.5\r\n-2\n\n3e1\r{"value":4}\r\n5'
    for (let at = 0; at <= text.length; at++)
      expect(read([text.slice(0, at), text.slice(at)])).to.deep.equal({ values: [1.5, -2, 30, 4], bad: 0 })
  })

  it('leave out the rest of a line that began before the port was opened', () => {
    expect(read(['0.1\n230.2\n'], undefined, true)).to.deep.equal({ values: [230.2], bad: 0 })
  })

  it('count noise, words and an endless line once each, and go on', () => {
    const chunks = ['1\n', Buffer.from([0xff, 0x31, 0x00, 0x0a]), 'booting\n', '7'.repeat(200_000), '\n21,5\n2\n']
    expect(read(chunks)).to.deep.equal({ values: [1, 2], bad: 4 })
  })

  it('have columns by position or by label once a field is chosen', () => {
    expect(read(['1.5,20\n', '1.5\t21\n', '1.5; 22\n', '1.5 , 23\n', '1.5\n'], '1').values).to.deep.equal([
      20, 21, 22, 23,
    ])
    expect(read(['volts:1.5 amps:20\n', 'volts: 1.5, amps = 21\n'], 'amps').values).to.deep.equal([20, 21])
  })
})
