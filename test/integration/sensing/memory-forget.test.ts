import assert from 'node:assert/strict'
import { glob, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beginTrial, endTrial } from '../../../node/base/host/trial.ts'
import { ROOT } from '../../helpers/kairos.ts'
import { eventually } from '../../helpers/processes.ts'
import { useMemories } from '../../helpers/sensing/memories.ts'

describe('finding and forgetting memories', () => {
  const { mesh, ran, did, json, says, snapshot, addVoter } = useMemories()
  const notes = async (node: string, flags: string) =>
    (await json(node, `memory ls ${flags}`)).memories.map(({ note }) => note)

  /** The database compresses only what repeats, so a text without repetitions stands in its files as it is. */
  async function filesWith(node: string, text: string): Promise<string[]> {
    const found = []
    for await (const entry of glob('**', { cwd: mesh().stage.path(node), withFileTypes: true })) {
      const path = join(entry.parentPath, entry.name)
      if (entry.isFile() && (await readFile(path, 'latin1').catch(() => '')).includes(text)) found.push(path)
    }
    return found
  }
  const has = (node: string, text: string) =>
    eventually(`${node} has ${text}`, async () => (await filesWith(node, text)).length > 0)
  const lacks = (node: string, text: string) =>
    eventually(`${node} lacks ${text}`, async () => (await filesWith(node, text)).length === 0)

  it('finds them by words, time and node, page by page, from a full and from a light node', async () => {
    await mesh().found('one')
    await mesh().join('two', 'one', '--role', 'light', '--allow', 'default', 'journal.read')
    const first = await snapshot('one', 'Zähler-gewechselt')
    await snapshot('two', 'pump-serviced')
    const last = await snapshot('one', 'pump-replaced')
    await says('one', 'memory ls pump', /pump-serviced/)
    for (const node of ['one', 'two']) {
      assert.deepEqual(await notes(node, 'PUMP'), ['pump-serviced', 'pump-replaced'])
      assert.deepEqual(await notes(node, 'zahler'), [first.note])
      assert.deepEqual(await notes(node, 'pump replaced'), [last.note])
      assert.deepEqual(await notes(node, '--peer two'), ['pump-serviced'])
      assert.deepEqual(await notes(node, `--to ${first.time}`), [first.note])
      assert.deepEqual(await notes(node, '--from 1h --newest-first --limit 1'), [last.note])
      const { next } = await json(node, 'memory ls --newest-first --limit 1')
      assert.deepEqual(await notes(node, `--newest-first --after ${next}`), ['pump-serviced', first.note])
    }
    assert.match(await did('one', 'memory ls boiler'), /No memory matches/)
    assert.match(await did('one', `memory ${last.cid}`), /^T_sync: /)
  })

  it('erases a text from every disk, also of nodes that were away, and the journal still verifies', async () => {
    const [secret, other] = ['Jx7Qw2Lp9Vb4Zr8Kd3Tn', 'Hm5Yc1Gs6Fu0Ea7Wi2Ro']
    await mesh().found('one')
    await addVoter('two', 'one')
    await addVoter('three', 'one')
    await mesh().join('notary', 'one', '--role', 'witness')
    await mesh().join('phone', 'one', '--role', 'light')
    const [taken] = [await snapshot('phone', secret), await snapshot('phone', other)]
    for (const node of ['one', 'two', 'three', 'notary', 'phone']) await has(node, secret)
    const token = (await did('one', 'token create t --allow journal.write --allow pin.write -q')).trim()
    assert.match((await ran('one', `memory rm ${taken.cid} --yes --token ${token}`)).stderr, /E_FORBIDDEN/)
    assert.notEqual((await ran('one', `memory rm ${taken.cid}`)).code, 0)
    assert.deepEqual(await notes('one', secret), [secret])

    await mesh().keepAddress('one')
    await Promise.all(['three', 'phone'].map((node) => mesh().end(node)))
    await mesh().succeeds('one', 'memory', 'rm', taken.cid, '--yes')
    assert.deepEqual(await filesWith('one', secret), [])
    for (const node of ['two', 'notary']) await lacks(node, secret)
    assert.doesNotMatch(await did('one', 'pin ls --metadata kind=memory --json'), new RegExp(taken.cid))
    for (const node of ['three', 'phone']) {
      await mesh().run(node)
      await lacks(node, secret)
      await says(node, 'memory ls --peer phone', new RegExp(other))
      assert.deepEqual(await notes(node, '--peer phone'), [other])
    }
    await did('phone', `journal prove ${taken.index} -o ./proof`)
    await did('one', 'journal verify ./proof')
    await did('two', `memory rm ${taken.cid} --yes`)
  })

  it('lets a default light node forget only its own, and says of a CID that it is forgotten', async () => {
    await mesh().found('one')
    await mesh().join('phone', 'one', '--role', 'light')
    const [own, other] = [await snapshot('phone', 'mine'), await snapshot('one', 'theirs')]
    await says('one', 'memory ls --all', new RegExp(own.cid))
    const token = (await did('one', 'token create t --allow pin.own -q')).trim()
    for (const line of [`memory rm ${other.cid} --yes`, `memory rm ${own.cid} --yes --token ${token}`])
      assert.match((await ran('phone', line)).stderr, /memory\.forget/)
    await did('phone', `memory rm ${own.cid} --yes`)
    assert.deepEqual(await notes('one', '--all'), ['theirs'])
    assert.doesNotMatch(await did('one', `memory ${other.cid}`), /forgotten/)
    await did('one', `memory rm ${other.cid} --yes`)
    assert.match(await did('one', `memory ${other.cid}`), /^forgotten: +yes/m)
    const glyph = (await did('phone', `glyph add ${join(ROOT, 'bootstrap/glyphs/box.md')} -q`)).trim()
    assert.doesNotMatch(await did('one', 'pin ls --json'), new RegExp(glyph))
    assert.match(await did('one', 'pin ls --features --json'), new RegExp(glyph))
  })

  it('keeps a text in its entry while a release that copies only entries may run in the cell', async () => {
    await mesh().found('one')
    await mesh().join('phone', 'one', '--role', 'light')
    beginTrial({ commands: 11 })
    try {
      for (const node of ['one', 'phone']) assert.equal((await snapshot(node, 'rolling')).note, 'rolling')
    } finally {
      await endTrial()
    }
    await snapshot('one', 'beside')
    for (const node of ['one', 'phone']) assert.match(await did(node, 'journal ls --json'), /rolling/)
    assert.doesNotMatch(await did('one', 'journal ls --json'), /beside/)
    assert.deepEqual(await notes('one', '--peer one'), ['rolling', 'beside'])
  })

  it('counts the texts that no host has offered to a recovery', async () => {
    await did('beta', 'init --name beta --cell beta --profile test')
    await mesh().run('beta')
    await mesh().join('alpha', 'beta', '--cell', 'alpha', '--rights', 'issue', 'found')
    await mesh().admit('alpha', 'beta')
    await did('beta', 'host allow alpha --space 100MiB')
    await mesh().join('site', 'beta', '--role', 'light', '--allow', 'all')
    await snapshot('alpha', 'moment')
    // A cell on trial seals no texts, so its host offers as little as one of 0.9.0.
    beginTrial({ commands: 11 })
    try {
      await did('alpha', 'memory keep --with beta --key-file ./key')
      await says('alpha', 'memory ls --json', /"heldAt": ?\[\s*"beta"/)
      const { stdout } = await ran('site', 'memory recover --key-file ./key')
      assert.match(stdout, /no host has offered the note and the record of 1 of the memories/)
    } finally {
      await endTrial()
    }
  })

  it('backs texts up and seals them, and a forgotten one leaves the sealed blocks', async () => {
    await mesh().found('one')
    const [kept, gone] = [await snapshot('one', 'stays'), await snapshot('one', 'goes')]
    const sealed = async () =>
      (await json('one', 'pin ls --metadata part=remarks --metadata kind=memory')).pins.map(({ cid }) => cid)
    await did('one', 'memory keep --key-file ./key')
    const before = await sealed()
    await did('one', `memory rm ${gone.cid} --yes`)
    const after = await sealed()
    assert.deepEqual([before.length, after.length], [1, 1])
    assert.notEqual(after[0], before[0])
    await did('one', 'backup -o ./backup --no-secrets')
    await mesh().end('one')
    await did('copy', 'restore ./backup')
    await mesh().run('copy')
    assert.deepEqual(await notes('copy', '--peer one'), [kept.note])
  })
})
