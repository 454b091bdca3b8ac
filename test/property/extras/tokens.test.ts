import { expect } from 'chai'
import * as fc from 'fast-check'
import { sealFor, unsealFor } from '../../../node/mesh/cell/secret-box.ts'
import { withBiscuit } from '../../../node/extras/state/tokens/biscuit.ts'
import { readBlocks } from '../../../node/extras/state/tokens/blocks.ts'
import { limitedCaller } from '../../../node/extras/state/tokens/caller.ts'
import { parseRules, validateRules } from '../../../node/extras/state/tokens/policy-rules.ts'
import { Policy } from '../../../node/extras/state/tokens/policy.ts'
import { checkGrant, covers, parseRights, rightText } from '../../../node/base/http/right-list.ts'
import { mintToken, narrowToken, readToken } from '../../../node/extras/state/tokens/token.ts'
import { inFull } from '../../helpers/in-full.ts'
import { rounds, SEED } from '../../helpers/seeds.ts'

const EXPIRES = 2_000_000_000_000
const ACTIONS = ['kv.read', 'kv.write']
const runs = (count: number) => ({ seed: SEED, numRuns: rounds(count) })
const mint = (rights) => mintToken({ id: '0123456789abcdef', subject: 'shop', rights, expires: EXPIRES })
const policyOf = (text: string) => new Policy(text, parseRules(text))

const text = fc.string({ unit: fc.constantFrom('a', 'a', '/', '"', '\n', '\uFEFF', '😀', '");'), maxLength: 3 })
const right = fc.record({ action: fc.constantFrom(...ACTIONS), prefix: text })
const rights = fc.array(right, { minLength: 1, maxLength: 4 })
const time = fc.integer({ min: -5, max: 5 }).map((seconds) => EXPIRES + seconds * 1000)

/** @returns undefined if the parser refuses the input, which it may do only with this code */
function parsed<T>(code: string, parse: () => T): T | undefined {
  try {
    return parse()
  } catch (error) {
    if (error.code !== code) throw error
    return undefined
  }
}

function withBlock({ token, key }, code: string): string {
  return withBiscuit(({ Biscuit, BlockBuilder, PublicKey }, own) => {
    const block = own(new BlockBuilder())
    block.addCode(code)
    return own(own(Biscuit.fromBase64(token, own(PublicKey.fromString(key.slice(8), 0)))).appendBlock(block)).toBase64()
  })
}

/** Texts that are close to a valid one. */
const edited = (valid: string) =>
  fc
    .tuple(fc.nat(valid.length), fc.nat(4), fc.oneof(text, fc.string({ unit: 'binary', maxLength: 3 })))
    .map(([at, cut, added]) => valid.slice(0, at) + added + valid.slice(at + cut))

describe('a capability token', () => {
  it('allows exactly what every one of its blocks allows, so narrowing never adds a right', async () => {
    const blocks = fc.array(fc.record({ only: rights, expires: time }, { requiredKeys: [] }), { maxLength: 3 })
    const property = fc.property(rights, blocks, fc.array(right, { minLength: 20 }), (issued, blocks, calls) => {
      const grant = readToken(blocks.reduce(narrowToken, mint(issued).token))
      const lists = [issued, ...blocks.flatMap(({ only }) => (only === undefined ? [] : [only]))]
      for (const { action, prefix: name } of [...calls, ...lists.flat()]) {
        const allowed = lists.every((list) => list.some((one) => one.action === action && name.startsWith(one.prefix)))
        expect(covers(grant.rights, action, name)).to.equal(allowed)
      }
      expect(grant.expires).to.equal(Math.min(EXPIRES, ...blocks.map(({ expires = Infinity }) => expires)))
    })
    await fc.assert(property, runs(40))
  })

  it('is refused, or means the same, after any change of its bytes', async () => {
    const token = narrowToken(mint(parseRights(['kv.read'])).token, { only: parseRights(['kv.read:a']) })
    const [bytes, grant] = [Buffer.from(token, 'base64url'), readToken(token)]
    const property = fc.property(fc.nat(bytes.length - 1), fc.nat(255), fc.nat(2), (at, byte, cut) => {
      const changed = Buffer.concat([bytes.subarray(0, at), Buffer.of(byte), bytes.subarray(at + cut)])
      expect(
        parsed('E_TOKEN_INVALID', () =>
          readToken(changed.toString('base64').replaceAll('+', '-').replaceAll('/', '_')),
        ) ?? grant,
      ).to.deep.equal(grant)
    })
    await fc.assert(property, runs(200))
  })

  it('gains nothing from any text in a later block', async () => {
    const first = `key("ed25519/${'0'.repeat(64)}");\ntoken("0123456789abcdef", "shop");\nright("kv.read", hex:61);\ncheck if time($t), $t <= 2030-01-01T00:00:00Z;`
    const issued = readBlocks([first])
    const property = fc.property(
      edited('only("kv.read", hex:6162);\ncheck if time($t), $t < 2031-01-01T00:00:00Z;'),
      (later) => {
        const { rights, expires } = parsed('E_TOKEN_INVALID', () => readBlocks([first, later])) ?? issued
        expect(expires).to.be.at.most(issued.expires)
        expect(rights.every(({ action, prefix }) => covers(issued.rights, action, prefix))).to.equal(true)
      },
    )
    await fc.assert(property, runs(1000))
  })

  it('is refused with Datalog outside the grammar, or with a key that did not sign it', () => {
    const minted = mint(parseRights(['kv.read']))
    for (const code of [
      'right("kv.write");',
      'a($x) <- b($x), b($y);',
      'check if true;',
      'only("kv.read", "a");',
      'only("kv.read", hex:ff);',
    ])
      expect(() => readToken(withBlock(minted, code)), code).to.throw('block 2')
    const forged = withBiscuit(({ BiscuitBuilder, KeyPair }, own) => {
      const pair = own(new KeyPair(0))
      const builder = new BiscuitBuilder()
      builder.addCode(`key("${minted.key}"); token("0123456789abcdef", "shop"); right("kv.write");`)
      return own(builder.build(own(pair.getPrivateKey()))).toBase64()
    })
    expect(() => readToken(forged)).to.throw('was changed')
  })

  it('names the limit that it exceeds', () => {
    const minted = mint(parseRights(['kv.read']))
    const many = (count: number, length = 2) =>
      Array.from({ length: count }, (_, at) => `kv.read:${String(at).padStart(length, '0')}`)
    const longest = Array.from({ length: 7 }).reduce((token) => narrowToken(token, { expires: EXPIRES }), minted.token)
    expect(readToken(longest).isNarrowed).to.equal(true)
    expect(() => narrowToken(longest, { expires: EXPIRES })).to.throw('limit of 8')
    expect(() => readToken(withBlock({ ...minted, token: longest }, ''))).to.throw('limit of 8')
    expect(readToken(mint(parseRights(many(32))).token).rights).to.have.length(32)
    expect(() => parseRights(many(33))).to.throw('limit of 32')
    expect(() =>
      readToken(
        withBlock(
          minted,
          many(33)
            .map((_, at) => `only("a${at}");`)
            .join(''),
        ),
      ),
    ).to.throw('limit of 32')
    expect(() => parseRights(many(1, 513))).to.throw('limit of 512')
    expect(() => mint(parseRights(many(8, 500)))).to.throw('limit of 4096')
  })
})

describe('rights', () => {
  it('are parsed from their own text, or refused', async () => {
    const property = fc.property(edited('kv.read:shop/'), (given) => {
      expect(parsed('E_INVALID_INPUT', () => rightText(parseRights([given])[0])) ?? given).to.equal(given)
    })
    await fc.assert(property, runs(1000))
  })

  it('can be granted only by a caller that holds them under the policy', () => {
    const policy = policyOf('forbid (principal, action, resource == Area::"shop");')
    const caller = limitedCaller({ name: 'x', subject: 'x', rights: parseRights(['kv.read:s']), policy: () => policy })
    checkGrant(caller, parseRights(['kv.read:site/']))
    expect(() => checkGrant(caller, parseRights(['kv.read']))).to.throw('may not kv.read everywhere')
    expect(() => checkGrant(caller, parseRights(['kv.read:sh']))).to.throw('rule 1')
  })
})

describe('a policy', () => {
  const RULE =
    '@id("lock") forbid (principal, action == Action::"kv.write", resource == Area::"prod") unless { principal == App::"deploy" };'
  const when = (condition: string) => `forbid (principal, action, resource) when { ${condition} };`

  it('forbids a range if it forbids any area that the range can touch', () => {
    const policy = policyOf(`permit (principal, action, resource); ${RULE}`)
    for (const resource of ['prod', 'prod/a', { prefix: '' }, { prefix: 'pr' }, { prefix: 'prod/a' }])
      expect(policy.forbidding('shop', 'kv.write', resource)).to.equal('rule "lock"')
    for (const resource of ['production/a', 'a/prod', { prefix: 'prod-' }, { prefix: 'pr/' }, undefined])
      expect(policy.forbidding('shop', 'kv.write', resource)).to.equal(undefined)
    expect(policy.forbidding('deploy', 'kv.write', { prefix: '' })).to.equal(undefined)
    const confined = policyOf(when('resource != Area::"shop"'))
    expect(confined.forbidding('shop', 'kv.read', { prefix: 'shop' })).to.equal('rule 1 (line 1)')
    expect(confined.forbidding('shop', 'kv.read', { prefix: 'shop/' })).to.equal(undefined)
    expect(confined.forbidding('shop', 'kv.read')).to.equal(undefined)
  })

  it('forbids a call for which a rule fails to evaluate', () => {
    expect(policyOf(when('9223372036854775807 + 1 < 0')).forbidding('shop', 'kv.read', 'a')).to.include('rule 1')
  })

  inFull.it('is accepted, or refused with a line, after any edit', async () => {
    const property = fc.property(edited(RULE), (given) => {
      const error = (() => {
        try {
          return validateRules(parseRules(given.toWellFormed()), ACTIONS)
        } catch (error) {
          return error
        }
      })()
      if (error !== undefined) expect(`${error.code} ${error.message}`).to.match(/^E_POLICY_INVALID line \d+: /)
    })
    await fc.assert(property, runs(150))
  })

  it('applies a rule on a collective to its members, however the rule compares them', () => {
    const [app, area] = ['App::"agent:jury"', 'Area::"jury"']
    for (const rule of [
      `forbid (principal == ${app}, action, resource == ${area});`,
      when(`${app} == principal && [${area}].contains(resource)`),
      `forbid (principal in ${app}, action, resource) unless { resource != ${area} };`,
      `@id("large") forbid (principal == ${app}, action, resource == ${area}) // exact
      when { 9007199254740993 - 9007199254740992 == 1 && -9223372036854775808 + 9223372036854775807 == -1
        && 9000000000000000001 - 9000000000000000000 == 1 };`,
    ]) {
      const policy = policyOf(rule)
      const forbids = (subject, action, resource) => policy.forbidding(subject, action, resource) !== undefined
      for (const target of ['jury', 'jury.7', { prefix: 'jury.' }])
        expect(forbids('agent:jury.0', 'agent.call', target), rule).to.equal(true)
      expect(forbids('agent:jury2.0', 'agent.call', 'jury'), rule).to.equal(false)
      expect(forbids('agent:jury.0', 'agent.call', 'jury2.0'), rule).to.equal(false)
      expect(forbids('agent:jury.0', 'kv.read', 'jury.0'), rule).to.equal(false)
    }
    const others = policyOf(when(`principal != ${app} || principal == App::"agent:jury.1"`))
    expect(others.forbidding('agent:jury.0', 'kv.read', 'a')).to.equal(undefined)
    expect(others.forbidding('agent:jury.1', 'kv.read', 'a')).to.equal('rule 1 (line 1)')
  })

  inFull.it('works at its limits, and names the limit that it exceeds', () => {
    const nested = (depth: number, inner: string) => `${'('.repeat(depth)}${inner}${')'.repeat(depth)}`
    const chain = (count: number) => `${'principal == App::"a" || '.repeat(count)}true`
    for (const inner of [
      chain(47),
      `${'if true then '.repeat(47)}true${' else false'.repeat(47)}`,
      `${'1 + '.repeat(47)}1 > 0`,
    ]) {
      const policy = policyOf(when(nested(11, inner)))
      validateRules(policy.rules, ACTIONS)
      expect(policy.forbidding('shop', 'kv.read', 'a')).to.equal('rule 1 (line 1)')
    }
    expect(() => parseRules(when(nested(5000, 'true')))).to.throw('limit of 12')
    expect(() => parseRules(when(chain(2000)))).to.throw('limit of 48')
    expect(() => parseRules(RULE.repeat(257))).to.throw('limit of 256')
    expect(() => parseRules('é'.repeat(40_000))).to.throw('limit of 64 KiB')
    expect(() => parseRules('permit (principal == App::"a", action, resource);')).to.throw('no effect')
  })
})

describe('a secret that is sealed for a cell', () => {
  it('opens only with the cell’s secret, and for its own purpose', async () => {
    const [ours, theirs] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)]
    const property = fc.property(fc.string({ maxLength: 2000 }), fc.uint8Array(), (purpose, secret) => {
      const box = sealFor(ours, purpose, secret)
      expect([...unsealFor(ours, purpose, box)]).to.deep.equal([...secret])
      expect(() => unsealFor(ours, `${purpose}!`, box)).to.throw()
      expect(() => unsealFor(theirs, purpose, box)).to.throw()
    })
    await fc.assert(property, runs(20))
  })
})
