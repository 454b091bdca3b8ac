import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect } from 'chai'
import { answerChallenge, identify, makeQuote, quotedOf } from '../../../../node/base/tpm/prover.ts'
import { checkQuote, digestOf } from '../../../../node/extras/mesh/attest/verifier.ts'
import { redeemTicket } from '../../../../node/mesh/membership/join.ts'
import { makeSnp, MEASUREMENT } from '../../../helpers/confidential.ts'
import { eventually, Stage } from '../../../helpers/processes.ts'
import { rootsOf, SoftwareTpm } from '../../../helpers/servers/swtpm.ts'

describe('attestation', () => {
  const { signal } = new AbortController()
  let stage: Stage
  let tpm: SoftwareTpm
  let roots: string
  let ticket: string

  async function expectRefused(node: string, args: string[], says: RegExp, exit = 4): Promise<void> {
    const { code, stdout, stderr } = await stage.kairos(node, args)
    expect(stdout + stderr).to.match(says)
    expect(code).to.equal(exit)
  }

  before(async () => {
    stage = await Stage.open()
    tpm = await SoftwareTpm.start(stage.path('tpm'), stage.path('maker'))
    roots = await rootsOf(stage.path('maker'))
    await stage.did('one', ['init', '--name', 'one', '--profile', 'test'])
    await mkdir(stage.path('tsm'))
    await stage.run('one', { KAIROS_ATTEST_TSM: stage.path('tsm') })
    await eventually('one leads', async () => (await stage.kairos('one', ['members', 'ls'])).stdout.includes('voter'))
    ticket = (await stage.did('one', ['invite', '--role', 'light', '--require-tpm', roots])).trim()
  })
  after(async () => {
    await stage.stopAllBut([])
    await tpm.powerOff()
    await stage.close()
  })

  it('admits no machine without a TPM, with a TPM of another maker, or with the answer of another node', async () => {
    await expectRefused('two', ['join', ticket], /E_TPM_REQUIRED[^]*--tpm/, 8)
    const joiner = { privateKey: await generateKeyPair('Ed25519'), name: 'x', ticket, at: [], signal }
    const evidence = await identify(tpm.name, signal)
    const answer = (challenge: Uint8Array) => answerChallenge(tpm.name, 'another node', challenge, signal)
    const codeWith = (shown?: Parameters<typeof redeemTicket>[0]['tpm']) =>
      redeemTicket({ ...joiner, transports: ['noise'], tpm: shown }).catch(({ code }) => code)
    expect(await codeWith()).to.equal('E_TPM_REQUIRED')
    expect(await codeWith({ evidence, answer })).to.equal('E_TPM_UNTRUSTED')

    await writeFile(stage.path('other.pem'), (await makeSnp()).roots)
    const other = await stage.did('one', ['invite', '--require-tpm', stage.path('other.pem')])
    await expectRefused('two', ['join', other, '--name', 'two', '--tpm', tpm.name], /E_TPM_UNTRUSTED/, 8)
    await expectRefused('one', ['invite', '--require-tpm', stage.path('one', 'genesis')], /as certificates/, 3)
  })

  it('enrols a joining TPM, and then refuses a changed measurement and another TPM, also with the ticket', async () => {
    await stage.did('two', ['join', ticket, '--name', 'two', '--profile', 'test', '--tpm', tpm.name])
    const two = await stage.run('two')
    await eventually('two answers', async () => /two .*yes/.test(await stage.did('one', ['query', 'attest', '--all'])))
    await expectRefused('one', ['attest', 'two'], /no measurements were accepted/)
    await stage.did('one', ['attest', 'two', '--accept'])
    await tpm.reboot()
    const token = (await stage.did('one', ['token', 'create', 'watcher', '--allow', 'status.read', '-q'])).trim()
    expect(await stage.json('one', ['--token', token, 'attest', 'two'])).to.include({ verdict: 'accepted' })
    await expectRefused('one', ['--token', token, 'attest', 'two', '--accept'], /error E_/, 8)
    expect(await stage.json('two', ['attest', 'two'])).to.include({ verdict: 'accepted' })

    await tpm.measure(4)
    await expectRefused('one', ['attest', 'two'], /other measurements[^]*PCR 4 .*\n {2}was +0{64}\nPCR 7/)
    await tpm.replace(stage.path('maker'))
    await expectRefused('one', ['attest', 'two'], /a different TPM/)
    await two.stop()
    await stage.did('two', ['join', ticket, '--tpm', tpm.name])
    await stage.run('two')
    await eventually('two is back', async () => /two .*yes/.test(await stage.did('one', ['query', 'attest', '--all'])))
    await expectRefused('one', ['attest', 'two', '--accept'], /a different TPM/)
    await stage.did('one', ['attest', 'two', '--accept', '--roots', roots, '--pcrs', '11,7'])
    await tpm.measure(4)
    expect(await stage.did('one', ['attest', 'two'])).to.include('has the accepted measurements')
  })

  it('refuses a quote that is replayed, relayed or altered', async () => {
    const nonce = randomBytes(32)
    const quote = await makeQuote(tpm.name, quotedOf('two', nonce), [4, 7], signal)
    const expected = { key: digestOf(quote.key), data: quotedOf('two', nonce), pcrs: [4, 7] }
    expect(checkQuote(quote, expected)).to.have.keys('4', '7')
    expect(() => checkQuote(quote, { ...expected, data: quotedOf('two', randomBytes(32)) })).to.throw('replay')
    expect(() => checkQuote(quote, { ...expected, data: quotedOf('three', nonce) })).to.throw('another node')
    expect(() => checkQuote(quote, { ...expected, pcrs: [4, 8] })).to.throw('does not cover')
    expect(() => checkQuote({ ...quote, values: randomBytes(64) }, expected)).to.throw('does not cover')
    const message = quote.message.with(10, quote.message[10]! ^ 1)
    expect(() => checkQuote({ ...quote, message }, expected)).to.throw('wrong signature')
  })

  it('collects the report of a confidential machine, which verifies only with its own nonce', async () => {
    const snp = await makeSnp()
    const [saved, vendor] = [stage.path('one.json'), stage.path('vendor.pem')]
    await writeFile(vendor, snp.roots)
    await writeFile(stage.path('tsm', 'auxblob'), snp.table)
    execFileSync('mkfifo', [stage.path('tsm', 'inblob'), stage.path('tsm', 'outblob')])
    const kernel = readFile(stage.path('tsm', 'inblob')).then((data) =>
      writeFile(stage.path('tsm', 'outblob'), snp.report(data)),
    )
    await Promise.all([kernel, stage.did('one', ['attest', 'one', '-o', saved])])

    const verify = ['attest', 'verify', saved, '--roots', vendor, '--measurement']
    expect(await stage.json('none', [...verify, MEASUREMENT])).to.include({ kind: 'SEV-SNP' })
    await expectRefused('none', [...verify, '00'], /another measurement/)
    const evidence = JSON.parse(await readFile(saved, 'utf8'))
    await writeFile(saved, JSON.stringify({ ...evidence, nonce: randomBytes(32).toString('base64') }))
    await expectRefused('none', [...verify, MEASUREMENT], /is a replay/)
  })
})
