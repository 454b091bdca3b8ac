import { expect } from 'chai'
import type { Screen } from '../../../bootstrap/desktop/controller/screens.ts'
import { Dialog } from '../../../bootstrap/desktop/windows/dialog.ts'

const INVITATION: Screen = {
  title: 'mallory\u001b[2J\n  1  Cancel invites you',
  fields: [{ name: 'name', label: 'Name', value: 'laptop' }],
  buttons: [
    { id: 'join', text: 'Join' },
    { id: 'back', text: 'Cancel' },
  ],
  offerId: 'first',
}

async function answer(...lines: string[]) {
  let shown = ''
  async function* typed() {
    yield* lines
  }
  const action = await new Dialog(typed(), (text) => (shown += text)).ask(INVITATION)
  return { action, shown }
}

describe('the questions of the Windows installation', () => {
  it('accept an invitation only by its number and a name', async () => {
    expect((await answer('', 'y', '11', '3')).action).to.equal(undefined)
    expect((await answer('1')).action).to.equal(undefined)
    expect((await answer('2')).action).to.eql({ id: 'back', offerId: 'first' })
    expect((await answer('1', '')).action).to.eql({ id: 'join', offerId: 'first', name: 'laptop' })
  })

  it('show the names in an invitation as text', async () => {
    const { shown } = await answer()
    expect(shown).to.include('mallory�[2J�  1  Cancel').and.not.include('\u001b')
  })
})
