import { expect } from 'chai'
import { Argument, Command, CommanderError } from 'commander'
import { mkdtemp, open, readdir, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createWhole, writeNew } from '../../../../node/base/cli/output.ts'
import { report, usageError } from '../../../../node/base/cli/failure.ts'
import { elsewhere, suggest } from '../../../../protocols/shared/advice.ts'
import { CodedError } from '../../../../protocols/shared/errors.ts'
import type { Io } from '../../../../node/base/cli/io.ts'

const told = (error: unknown, flags: object = {}, env: object = {}) => {
  let stderr = ''
  const io = { flags, env, stderr: { write: (text: string) => (stderr += text) } } as unknown as Io
  return { exit: report(io, error), stderr }
}

describe('a word that is none of those that a verb takes', () => {
  it('is named with them, as that of an option is', () => {
    const verb = new Command('query').addArgument(new Argument('<what>').choices(['status', 'peers'])).exitOverride()
    verb.configureOutput({ writeErr: () => undefined }).action(() => undefined)
    let error: unknown
    try {
      verb.parse(['nonsense'], { from: 'user' })
    } catch (thrown) {
      error = thrown
    }
    expect(usageError(error as CommanderError, verb).message).to.equal(
      "argument 'nonsense' is invalid. Allowed choices are status, peers.",
    )
  })
})

describe('an error of the system', () => {
  const failed = (code: string, message: string, more = {}) => Object.assign(new Error(message), { code, ...more })

  it('has its code told once', () => {
    const refused = failed('ECONNREFUSED', 'connect ECONNREFUSED 127.0.0.1:1')
    const full = failed('ENOSPC', 'ENOSPC: no space left on device, write')
    const said = (cause: typeof full) => told(new CodedError('E_IO', `no (${cause.code})`, { cause })).stderr
    expect(said(refused)).to.equal('error E_IO: no (ECONNREFUSED)\n')
    expect(said(full)).to.equal('error E_IO: no (ENOSPC) (no space left on device)\n')
  })

  it('blames no spelling for a name that is not UTF-8', () => {
    expect(told(failed('ENOENT', 'ENOENT: no such file', { path: 'caf\uFFFD/x' })).stderr).to.include('not valid UTF-8')
  })
})

describe('advice on a node that was named by --path', () => {
  const advice = (hint: string) => told(new CodedError('E_PIN_UNKNOWN', 'no', { hint }), { path: '/my $&' }).stderr

  it('names it in each command', () => {
    expect(advice('kairos init makes one; see `kairos pin ls` (kairos peers)')).to.include(
      "kairos --path '/my $&' init makes one; see `kairos --path '/my $&' pin ls` (kairos --path '/my $&' peers)",
    )
  })

  it('does not repeat what KAIROS_PATH says', () => {
    const error = new CodedError('E_PIN_UNKNOWN', 'no', { hint: 'see `kairos pin ls`' })
    expect(told(error, { path: '/my' }, { KAIROS_PATH: '/my' }).stderr).to.include('`kairos pin ls`')
  })

  it('leaves alone a command for another machine', () => {
    const error = new CodedError('E_PIN_UNKNOWN', 'no', {
      hint: suggest`ask a member for a ticket (${elsewhere('invite')})`,
    })
    expect(told(error, { path: '/my' }).stderr).to.include('ask a member for a ticket (`kairos invite`)')
  })

  for (const hint of ['Run `kairos help pin`.', 'remove /var/lib/kairos and begin anew'])
    it(`leaves alone: ${hint}`, () => expect(advice(hint)).to.include(hint))
})

describe('several faults at once', () => {
  it('are on a line each where they are of a configuration, and never where a peer may have written them', () => {
    expect(told(new CodedError('E_CONFIG_INVALID', 'a\nb')).stderr).to.equal('error E_CONFIG_INVALID: a\n  b\n')
    expect(told(new CodedError('E_PEER_BANNED', 'a\nb')).stderr).to.equal('error E_PEER_BANNED: a�b\n')
  })
})

describe('a failure of the file system, as a person reads it', () => {
  const failure = (promise: Promise<unknown>) =>
    promise.then(
      () => expect.fail('it should have failed'),
      (error: unknown) => error,
    )

  it('is one sentence with the path as it was given, and what to do', async () => {
    const { exit, stderr } = told(await failure(open('/nowhere/at/all')))
    expect(exit).to.equal(6)
    expect(stderr).to.equal(
      'error E_IO: /nowhere/at/all: no such file or directory\n  check the spelling of the path\n',
    )
  })

  it('has the same in its document, and its stack only under --debug', async () => {
    const error = await failure(open('/nowhere/at/all'))
    expect(JSON.parse(told(error, { json: true }).stderr)).to.deep.equal({
      error: {
        code: 'E_IO',
        message: '/nowhere/at/all: no such file or directory',
        hint: 'check the spelling of the path',
      },
    })
    expect(told(error, { debug: true }).stderr).to.contain('    at ')
  })

  it('names the folder in which a new file was wanted, and not the workshop beside it', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'kairos-failure-'))
    try {
      const place = join(folder, 'missing', 'file')
      const { stderr } = told(await failure(createWhole(place, (target) => writeNew(target, []))))
      expect(stderr).to.match(/^error E_IO: \S+missing: no such file or directory\n/)
      expect(await readdir(folder)).to.deep.equal([])
    } finally {
      await rm(folder, { recursive: true })
    }
  })
})
