import { expect } from 'chai'
import { Household } from '../helpers/cell/household.ts'
import { Checkout } from '../helpers/checkout.ts'

describe('kairos recover beside nodes of 0.6.0', function () {
  this.timeout(0)

  it('continues the cell by a line that the other operator can read, and takes the old member back', async function () {
    const checkout = await Checkout.of('0ff44b8')
    if (checkout === undefined) return this.skip()
    const mesh = await Household.open()
    try {
      for (const name of ['desk', 'tablet', 'friend']) mesh.programs.set(name, checkout.bin)
      await mesh.found('desk')
      for (const name of ['laptop', 'tablet']) await mesh.join(name, 'desk', '--sleeps')
      await mesh.join('friend', 'desk', '--cell', 'friend', '--rights', 'issue')
      await mesh.admit('friend', 'desk')
      await mesh.signers('laptop', ['desk', 'friend'])
      await mesh.succeeds('tablet', 'kv', 'put', 'kept', 'precious')
      await mesh.succeeds('laptop', 'kv', 'get', 'kept')
      for (const name of ['friend', 'tablet']) await mesh.connect('laptop', name)
      // The program is upgraded before its node is restarted.
      mesh.programs.delete('desk')
      expect(await mesh.did('desk', 'recover', '--yes')).to.include('nothing to recover')
      expect((await mesh.kairos('desk', 'recover', '--line')).stderr).to.include('earlier release')
      for (const name of ['tablet', 'desk']) await mesh.end(name)

      const { line } = await mesh.json('laptop', 'recover', '--lost', 'desk', '--yes')
      expect(line).to.include('=key:')
      await mesh.run('laptop')
      await mesh.connect('laptop', 'friend')
      await mesh.did('friend', 'recover', '--accept', line, '--yes')
      await mesh.signers('friend', ['laptop', 'friend'])
      const { introduction } = await mesh.json('laptop', 'recover', '--line')
      expect((await mesh.kairos('friend', 'recover', '--accept', introduction, '--yes')).stderr).to.include(
        'E_INVALID_INPUT',
      )

      // After it has rejoined, 0.6.0 may take its old epochs for a halt, and its node then refuses the needless step.
      const { code, stderr } = await mesh.kairos('tablet', 'recover', '--yes')
      if (code !== 0) expect(stderr).to.match(/join that generation[^]*E_RECOVERY_REFUSED: the chain is not halted/)
      await mesh.run('tablet')
      await mesh.succeeds('tablet', 'kv', 'put', 'back', '1')
      expect(await mesh.did('tablet', 'kv', 'get', 'kept')).to.include('precious')
      expect(await mesh.json('tablet', 'cell', 'status')).to.include({ generation: 1 })
    } finally {
      await mesh.close()
      await checkout.remove()
    }
  })
})
