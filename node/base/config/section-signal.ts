import { z } from 'zod'

const positive = (description: string) => z.number().positive().exactOptional().describe(description)
const number = (description: string) => z.number().exactOptional().describe(description)
const text = (description: string) => z.string().min(1).exactOptional().describe(description)

const synthetic = z
  .strictObject({
    shape: z
      .enum(['tone', 'chirp', 'noise'])
      .default('tone')
      .describe('Constant frequency, frequency rising linearly, or uniform random phases.'),
    frequency_hz: positive('Frequency at time 0; by default that of the reference oscillator.'),
    chirp_hz_per_s: number('chirp: how fast the frequency rises, Hz per second.'),
    phase: number('Phase at time 0, rad.'),
    duration_s: positive('Length of the signal in seconds; unlimited by default.'),
  })
  .prefault({})
  .describe('The signal of source synthetic.')

/**
 * The transducers' input: the ingest's `SignalConfig` without ω (kairos.omega). Which keys a source needs is checked as
 * a whole in `check-config.ts`, since flags and variables may supply some.
 */
export const signal = z
  .strictObject({
    source: z
      .enum(['recording', 'stdin', 'synthetic', 'none'])
      .default('none')
      .describe('A file, a live stream on stdin, a generated signal, or nothing.'),
    path: text('recording: the file, CSV or NDJSON.'),
    format: z.enum(['csv', 'ndjson']).exactOptional().describe('Format of the input; detected by default.'),
    column: text(
      'Column of real samples, by name or number, which become phases in blocks of `block` samples; by default value.',
    ),
    phase_column: text('Column of phases in rad, when there is no `block`; by default phase.'),
    reference_column: text('Column with the phase of a second signal, which takes the place of the oscillator.'),
    time_column: text('Column of times: seconds, Unix times or dates. Without it, times are derived from rate_hz.'),
    zone: text('Time zone of times that name none, such as Europe/Berlin; by default UTC.'),
    where: z
      .array(z.string())
      .exactOptional()
      .describe('Conditions of the form COLUMN=VALUE, which choose one series of a file that holds several.'),
    times: z
      .enum(['host', 'utc', 'count'])
      .exactOptional()
      .describe('stdin: the clock of the times. By default, dates are host times and other rows are counted.'),
    delay_ms: z.number().min(0).exactOptional().describe('stdin: a known latency, which is taken off each time.'),
    rate_hz: positive('Samples per second of signal time.'),
    period_s: positive(
      'One cycle of the rhythm, seconds of signal time; takes the place of kairos.omega = 2π / period_s.',
    ),
    block: z.number().int().min(2).exactOptional().describe('Real samples in a block, at least one whole cycle.'),
    noise_gate: z
      .number()
      .min(0)
      .default(0)
      .describe('A block with at most this amplitude counts as noise and gives an invalid sample.'),
    speed: z
      .union([z.number().positive(), z.literal('max')])
      .default(1)
      .describe('recording, synthetic: seconds of signal time per second.'),
    loop: z.boolean().default(false).describe('recording: start again at the end, and report that.'),
    noise: z
      .number()
      .min(0)
      .default(0)
      .describe('Standard deviation of Gaussian noise added to each reading, in its unit.'),
    gap_rate: z.number().min(0).max(1).default(0).describe('Share of readings lost at random.'),
    seed: z.number().int().min(0).max(0xffff_ffff).default(1).describe('Seed of noise and gaps.'),
    on_bad_sample: z
      .enum(['stop', 'invalid'])
      .default('stop')
      .describe(
        'Whether an unreadable value ends the signal or counts as an invalid sample. The node keeps running in both cases.',
      ),
    missing: z
      .array(z.union([z.string(), z.number()]))
      .exactOptional()
      .describe('Numbers or words that mark a missing value, such as -999. NA, NaN, -- and similar words always do.'),
    reference: z
      .enum(['own', 'keyed'])
      .default('own')
      .describe('own: the node’s oscillator. keyed: e^{i·PRF(key, node, k)}, which a replay cannot match.'),
    key: z
      .string()
      .regex(/^[0-9a-f]{64}$/, { error: '32 bytes as 64 hex digits' })
      .exactOptional()
      .describe('keyed: the key, 32 bytes as 64 hex digits.'),
    synthetic,
  })
  .prefault({})
  .describe('The input signal of the transducers.')
