import { expect } from 'chai'
import { pcrsOption, tpmOption } from '../../../node/base/tpm/options.ts'

describe('the flags that name a TPM and its registers', () => {
  const [readName, readRegisters] = [tpmOption('').parseArg, pcrsOption('').parseArg]

  it('take a device by its path, a broker and an emulator', () => {
    expect(readName('/dev/tpm0')).to.equal('device:/dev/tpm0')
    for (const name of ['device:/dev/tpmrm0', 'tabrmd', 'swtpm:path=/run/tpm']) expect(readName(name)).to.equal(name)
  })

  it('refuse a name that would run a command, load a library or leave /dev', () => {
    for (const name of ['cmd:true', 'libtss2-tcti-device.so', '/dev/../tmp/x', 'swtpm:path=/run/tpm,port=1'])
      expect(() => readName(name), name).to.throw('Give a name such as')
  })

  it('sort the registers, name each once, and refuse those that a TPM lacks', () => {
    expect(readRegisters('11,7,0,7')).to.deep.equal([0, 7, 11])
    for (const list of ['', '24', '1,,2', '-1', '1.5']) expect(() => readRegisters(list), list).to.throw('0 to 23')
  })
})
