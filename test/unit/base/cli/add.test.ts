import { expect } from 'chai'
import { once } from 'node:events'
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { localEntries, type FilesOptions } from '../../../../node/files/content/local-files.ts'
import type { Api } from '../../../../node/base/http/server.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import { collect } from '../../../helpers/collect.ts'
import { FAKE_CID, FAKE_TEXT, fakeOperations } from '../../../helpers/api/fake-operations.ts'
import { runVerb } from '../../../helpers/run-verb.ts'
import { startApi } from '../../../helpers/api/start-api.ts'
import { inFull } from '../../../helpers/in-full.ts'
import { needs } from '../../../helpers/systems.ts'

describe('kairos add', () => {
  inFull.it('tells why the node refused a file that is still being sent', async () => {
    const { content } = fakeOperations()
    const full: Partial<typeof content> = {
      async *add(entries) {
        for await (const { path, content } of entries) {
          for await (const chunk of content ?? [])
            if (chunk.length > 0) throw new CodedError('E_QUOTA', 'the block store is full')
          yield { path, cid: FAKE_CID, size: 0 }
        }
      },
    }
    const api: Api = await startApi(fakeOperations({ content: { ...content, ...full } }))
    try {
      const { code } = await runVerb(api, ['add', '-'], { stdin: 'x'.repeat(20_000_000) })
      expect(code).to.equal('E_QUOTA')
    } finally {
      await api.stop()
    }
  })

  describe('of files here', () => {
    let folder: string
    beforeEach(async () => void (folder = await mkdtemp(join(tmpdir(), 'kairos-add-'))))
    afterEach(() => rm(folder, { recursive: true }))

    const look = async (paths: string[], flags: Partial<FilesOptions> = {}) => {
      const notes: string[] = []
      const note = (text: string) => void notes.push(text)
      const options = { recursive: true, hidden: false, dereference: false, wrap: false, note, ...flags }
      const entries = await collect(localEntries(paths, options))
      const below = entries.map(({ path, type, link }) => [path.split('/').slice(1).join('/'), type, link ?? ''])
      return { entries: below.map((entry) => entry.join(' ').trim()), notes }
    }

    it('names what it leaves out because it is hidden', async () => {
      await mkdir(join(folder, '.well-known'))
      await writeFile(join(folder, 'index.html'), 'x')
      const { entries, notes } = await look([folder])
      expect(entries).to.deep.equal(['directory', 'index.html file'])
      expect(notes).to.deep.equal([`left out: 1 hidden: ${join(folder, '.well-known')}; -H adds them`])
    })

    it('keeps links, or adds what they lead to, and never walks in a circle', async function () {
      needs(this, 'POSIX')
      await writeFile(join(folder, 'a'), 'x')
      await symlink('a', join(folder, 'b'))
      await symlink('nowhere', join(folder, 'c'))
      await symlink('.', join(folder, 'd'))
      expect((await look([folder])).entries).to.deep.equal([
        'directory',
        'a file',
        'b symlink a',
        'c symlink nowhere',
        'd symlink .',
      ])
      const { entries, notes } = await look([folder], { dereference: true })
      expect(entries).to.deep.equal(['directory', 'a file', 'b file', 'c symlink nowhere'])
      expect(notes).to.have.length(2)
      expect(notes[0]).to.equal(`kept as a link, because its target cannot be read: ${join(folder, 'c')}`)
      expect(notes[1])
        .to.match(/^left out: 1 link/)
        .and.include(join(folder, 'd'))
    })

    it('reads a file that states a size of 0 but has content', async function () {
      needs(this, 'Linux')
      await writeFile(join(folder, 'empty'), '')
      await symlink('/proc/version', join(folder, 'version'))
      const options = { recursive: true, hidden: false, dereference: true, wrap: false, note: () => undefined }
      const texts = []
      for await (const { content } of localEntries(['/proc/version', folder], options))
        if (content !== undefined) texts.push(Buffer.concat(await collect(content)).toString())
      const version = await readFile('/proc/version', 'utf8')
      expect(texts).to.deep.equal([version, '', version])
    })

    it('names and counts what is no content', async () => {
      const sockets = ['s1', 's2'].map((name) => join(folder, name))
      const servers = sockets.map((path) => createServer().listen(path))
      await Promise.all(servers.map((server) => once(server, 'listening')))
      const { notes } = await look([folder])
      for (const server of servers) server.close()
      expect(notes).to.deep.equal([`left out: 2 sockets: ${sockets.join(', ')}`])
    })

    it('refuses two that would take one name, and says which', async () => {
      const [a, b] = [join(folder, 'a'), join(folder, 'b')]
      for (const directory of [a, b]) {
        await mkdir(join(directory, 'logs'), { recursive: true })
        await writeFile(join(directory, 'log.txt'), directory)
      }
      const refusal = (name: string, flags = {}) =>
        look([join(a, name), join(b, name)], flags).then(
          () => undefined,
          (error: Error) => error.message,
        )
      expect(await refusal('log.txt', { wrap: true })).to.equal(
        `${a}/log.txt and ${b}/log.txt would both be called log.txt`,
      )
      expect(await refusal('logs')).to.contain('would both be called logs')
      expect(await refusal('log.txt')).to.equal(undefined)
    })

    it('--only-hash tells the CID without a node', async () => {
      const { stdout } = await runVerb({ url: 'http://127.0.0.1:1' }, ['add', '-nQ', '-'], { stdin: FAKE_TEXT })
      expect(stdout).to.equal('bafkreifjjcie6lypi6ny7amxnfftagclbuxndqonfipmb64f2km2devei4\n')
    })
  })
})
