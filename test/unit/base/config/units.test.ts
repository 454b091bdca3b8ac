import { expect } from 'chai'
import { parseDuration, parseRate, parseSize, unitOf } from '../../../../node/base/config/units.ts'
import { KEYS, loadConfig, parseConfigFile } from '../../../../node/app/start/configuration.ts'

describe('units', () => {
  it('are times, in seconds, and a number alone is none', () => {
    expect(['300ms', '90s', '1.5h', '1h30m', '7d', '2w', '10 m', '1y'].map(parseDuration)).to.deep.equal([
      0.3, 90, 5400, 5400, 604_800, 1_209_600, 600, 31_536_000,
    ])
    for (const text of ['', '0', '30', '0s', '-1s', 'soon', '1mo', '1e3', 'Infinity', '1h30'])
      expect(parseDuration(text), text).to.equal(undefined)
  })

  it('are sizes, in bytes', () => {
    expect(['4096', '10GiB', '10Gi', '10GB', '10G', '1.5 kB', '7b'].map(parseSize)).to.deep.equal([
      4096, 10_737_418_240, 10_737_418_240, 10_000_000_000, 10_000_000_000, 1500, 7,
    ])
    for (const text of ['', '-1', '10 XB', 'GiB', '9999PiB', '1e3']) expect(parseSize(text), text).to.equal(undefined)
  })

  it('are rates, in a second', () => {
    expect(['1/3600', '1/h', '24/d', '1/15m', '50Hz', '2 kHz'].map(parseRate)).to.deep.equal([
      1 / 3600,
      1 / 3600,
      24 / 86_400,
      1 / 900,
      50,
      2000,
    ])
    for (const text of ['', '5', '1/0', '0/h', '/h', 'Hz', '1/x']) expect(parseRate(text), text).to.equal(undefined)
  })

  it('stand in the configuration beside the numbers of the key', () => {
    const text = `
content: { quota_bytes: 20GiB }
pins: { repair_grace_s: 1h, repair_moves_per_minute: 10/s, audit_period_s: 3600 }
kairos: { tau_scale: 60 }
emissary: { tau_max: 2h }
signal: { rate_hz: 1/3600 }`
    const { content, pins, emissary, signal } = parseConfigFile(text, 'c.yaml').validate()
    expect(content.quota_bytes).to.equal(20 * 2 ** 30)
    expect(pins).to.include({ repair_grace_s: 3600, repair_moves_per_minute: 600, audit_period_s: 3600 })
    expect([emissary.tau_max, signal.rate_hz]).to.deep.equal([120, 1 / 3600])
  })

  it('are converted to milliseconds and MiB, and may be zero where the key allows it', () => {
    const text = `
time: { host_error_ms: 1.5s, max_jump_s: 0s }
jobs: { max_memory_mib: 2GB, idle_after_seconds: 5m, guest_seconds_per_day: 1h }`
    const { time, jobs } = parseConfigFile(text, 'c.yaml').validate()
    expect(time).to.include({ host_error_ms: 1500, max_jump_s: 0 })
    expect(jobs).to.include({ max_memory_mib: 1907, idle_after_seconds: 300, guest_seconds_per_day: 3600 })
  })

  it('are accepted by every key whose name has a unit of time or size', () => {
    const named = /(?<!_per)_(m?s|seconds|minutes|hours|days|bytes|[kmg]i?b)(_|$)/
    const bare = KEYS.values().filter(({ key, type }) => type === 'number' && named.test(key) && !unitOf(key))
    expect(bare).to.deep.equal([])
  })

  it('are said in what is allowed', async () => {
    const loading = loadConfig({ env: { KAIROS_CONTENT_QUOTA_BYTES: '3 loads' } })
    const error = await loading.then(() => undefined, String)
    expect(error).to.contain('allowed: a whole number ≥ 0, or a size such as 10GiB')
  })
})
