import { expect } from 'chai'
import { appendFile, mkdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { GlyphDocument } from '../../../node/records/glyphs/routes.ts'
import type { PinDocument, PinListDocument } from '../../../node/app/start/operations.ts'
import { ROOT } from '../../helpers/kairos.ts'
import { LONGEST_START_MS, Stage } from '../../helpers/processes.ts'
import { needs } from '../../helpers/systems.ts'

const GLYPHS = join(ROOT, 'bootstrap/glyphs')

describe('glyphs on a node', () => {
  let stage: Stage
  const kairos = (...args: string[]) => stage.kairos('node', ['glyph', ...args])
  const did = (...args: string[]) => stage.did('node', ['glyph', ...args])
  const shown = (name: string) => stage.json<GlyphDocument>('node', ['glyph', 'show', name])
  const pinned = async (): Promise<PinDocument[]> =>
    (await stage.json<PinListDocument>('node', ['pin', 'ls', '--metadata', 'type=glyph'])).pins

  before(async function () {
    this.timeout(LONGEST_START_MS)
    stage = await Stage.open()
    await stage.did('node', ['init', '--profile', 'test'])
    await stage.run('node')
    expect((await did('add', GLYPHS)).match(/^added bafyrei/gm)).to.have.length(12)
  })
  after(() => stage.close())

  it('are found by what is in them, by name and by harmony', async () => {
    expect((await did('ls')).split('\n')).to.have.length(14)
    expect(await did('ls', 'THUMB', 'nostril')).to.match(/^ +NAME .*\n∞ +Two sides +balance +4-4 +bafyrei\w+\n$/)
    expect((await did('ls', '--harmony', 'Focus')).match(/ (Box|Triangle) /g)).to.have.length(2)
    expect(await did('ls', '--name', 'SEVEN', '-q')).to.match(/^bafyrei\w+\n$/)
    expect(await kairos('ls', 'thumb', 'candle')).to.include({ code: 0, stdout: '', stderr: 'no such glyph\n' })
  })

  it('are suggested with reasons, and the included ones are not added twice', async () => {
    expect(await did('suggest', 'I cannot fall asleep')).to.match(
      /^∴ {2}Four seven eight {2}4-7-8\n.*you wrote "asleep"/,
    )
    expect((await kairos('suggest')).stderr).to.include('no sessions to go by')
    expect(await did('add', '--included')).to.match(/^unchanged/)
  })

  it('can have a reminder, whose mistakes are refused with the remedy', async () => {
    const remind = (...args: string[]) =>
      stage.kairos('node', [
        'practice',
        'remind',
        'box',
        ...(args.includes('--zone') ? [] : ['--zone', 'Asia/Tokyo']),
        ...args,
      ])
    expect((await remind('--at', '24:00')).stderr).to.include('from 00:00 to 23:59')
    expect((await remind('--at', '7:00', '--zone', 'Mars')).stderr).to.include('such as Europe/Berlin')
    expect((await remind('--at', '7:00', '--channel', 'none')).stderr).to.include('no channel called none')
    expect((await remind('--at', '6:00', '--calendar', stage.path('no', 'box.ics'))).stderr).to.include('no such file')
    const { stdout } = await remind('--at', '7:00', '--on', 'sat-mon,Wednesday', '--calendar', stage.path('box.ics'))
    expect(stdout).to.include('Box, mon,wed,sat,sun at 07:00 Asia/Tokyo')
    expect(await readFile(stage.path('box.ics'), 'utf8')).to.include('BYDAY=MO,WE,SA,SU')
    const { reminders } = await stage.json('node', ['practice', 'ls'])
    expect(reminders.map(({ next }) => next.slice(11, 16))).to.deep.equal(['22:00'])
    await stage.did('node', ['practice', 'rm', reminders[0].id])
    expect((await stage.kairos('node', ['practice', 'rm', reminders[0].id])).stderr).to.include('has no reminder')
  })

  it('are shown with their rhythm in words', async () => {
    const text = await did('show', 'four SEVEN eight')
    expect(text)
      .to.match(/^∴ {2}Four seven eight\n/)
      .and.match(/^breath: +4-7-8: in 4 s, hold 7 s, out 8 s; 3\.2 a minute$/m)
    expect(text).to.include('\n4. Hold to seven.\n')
    const { code, stderr } = await kairos('show', 'nobody')
    expect([code, stderr.includes(`kairos --path ${stage.path('node')} glyph ls`)]).to.deep.equal([3, true])
    await stage.did('node', ['name', 'set', 'evening', (await shown('sigh')).cid])
    expect((await shown('@evening')).glyph.name).to.equal('Sigh')
  })

  it('go out into a folder that is taken back unchanged, or not at all', async () => {
    const folder = stage.path('sigh')
    const { cid } = await shown('sigh')
    await did('export', 'sigh', '-o', folder)
    expect(await readFile(join(folder, 'sigh.svg'))).to.deep.equal(await readFile(join(GLYPHS, 'sigh.svg')))
    expect(await did('add', folder, '-q')).to.equal(`${cid}\n`)
    await appendFile(join(folder, 'glyph.md'), '\nAnd again.\n')
    const { code, stderr } = await kairos('add', folder)
    expect([code, stderr]).to.satisfy(
      ([code, stderr]: [number, string]) => code === 4 && stderr.includes('glyph update'),
    )
  })

  it('get a next version, which is pinned in place of the one before, as that was', async () => {
    const before = await shown('tide')
    await stage.did('node', [
      'pin',
      'add',
      before.cid,
      '--metadata',
      'type=glyph',
      '--metadata',
      'team=sea',
      '--priority',
      '7',
    ])
    const folder = stage.path('tide')
    await did('export', before.cid, '-o', folder)
    expect(await kairos('update', 'tide', folder)).to.include({ code: 3 })
    await appendFile(join(folder, 'glyph.md'), '\nAnd again.\n')
    await did('update', 'tide', folder)
    const { cid, glyph } = await shown('tide')
    expect([glyph.version, glyph.previous]).to.deep.equal([2, before.cid])
    const pins = (await pinned()).filter(({ name }) => name === 'Tide')
    expect(pins.map((pin) => pin.cid)).to.deep.equal([cid])
    expect(pins[0]!.priority).to.equal(7)
    expect(pins[0]!.metadata).to.include({ team: 'sea', 'private-version': '2', breath: '5.5-5.5' })
  })

  it('of a folder are added but for those that have a fault, which is named with its line', async function () {
    needs(this, 'POSIX')
    const folder = stage.path('many')
    await mkdir(join(folder, 'below'), { recursive: true })
    const write = (name: string, text: string) => writeFile(join(folder, name), text)
    await write('README.md', '# Ours')
    await write('a.md', '---\nname: A\u202Eb\n---\nx\u202Ey')
    await write('b.md', '---\nname: B\nbreath: slow\n---\nx')
    await write('below/c.md', '---\nname: C\nmedia: [no.png]\n---\nx')
    await write('below/d.md', '---\nname: D\nmedia: [secret.txt]\n---\nx')
    await writeFile(stage.path('secret.txt'), 'mine')
    await symlink(stage.path('secret.txt'), join(folder, 'below/secret.txt'))
    const { code, stdout, stderr } = await kairos('add', folder)
    expect([code, stdout.replace(/bafy\w+/, 'CID')]).to.deep.equal([3, 'added CID A�b\n'])
    expect(stderr).to.include(`${join(folder, 'b.md')}:3: breath cannot be "slow"`)
    expect(stderr).to.include(`its directory has no file no.png`).and.include('secret.txt is not a regular file')
    expect(stderr).to.include('3 of 4 were refused')
    expect(await did('show', stdout.split(' ')[1]!))
      .to.include('A�b\n')
      .and.include('\nx�y\n')
  })

  it('do what the examples in the help say', async () => {
    const verbs = [[], ['add'], ['ls'], ['show'], ['update'], ['export']]
    const helps = verbs.map((verb) => stage.did('node', ['help', 'glyph', ...verb]))
    const lines = (await Promise.all(helps)).flatMap((help) => [...help.matchAll(/^ {2}\$ kairos (glyph .+)$/gm)])
    expect(lines).to.have.length.at.least(10)
    for (const [, line] of lines) {
      const words = [...line!.matchAll(/"([^"]*)"|(\S+)/g)].map(([, quoted, plain]) => quoted ?? plain!)
      const here = words.map((word) => word.replace(/^bootstrap\/glyphs/, GLYPHS).replace(/^mine$/, stage.path('mine')))
      expect(await stage.did('node', here), line).to.not.equal('')
    }
  })

  it('are not made of other content', async () => {
    const file = (await stage.did('node', ['add', '-Q', join(ROOT, 'README.md')])).trim()
    const { code, stderr } = await kairos('show', file)
    expect([code, stderr]).to.satisfy(
      ([code, text]: [number, string]) => code === 3 && text.includes('this is not a glyph'),
    )
    await stage.did('node', ['pin', 'add', file, '--metadata', 'type=glyph'])
    expect((await kairos('ls', 'nowhere')).stderr).to.match(/^1 could not be read now/)
    await stage.did('node', ['pin', 'rm', file])
    await mkdir(stage.path('empty'))
    expect((await kairos('add', stage.path('empty'))).stderr).to.include('holds no glyph')
  })
})
