import { z } from 'zod'

const positive = z.number().positive()

export const section = z
  .strictObject({
    for_s: positive
      .max(86_400)
      .default(60)
      .describe('How long a fact lasts before it fires, and is gone before it resolves.'),
    step_s: z
      .number()
      .min(1)
      .max(86_400)
      .default(300)
      .describe('The detector and the forecasts use means over this time.'),
    budget: positive.default(1).describe('Surprises a day for each signal; a node’s own metric gets a seventh.'),
    max_lag_s: positive.exactOptional().describe('A greater lag between two sites of a signal is a fact.'),
    max_clock_error_s: positive.default(1).describe('A greater error bound of the mesh clock is a fact.'),
    ignore: z.array(z.string()).default([]).describe('Ids or kinds of alerts that this node never raises.'),
  })
  .prefault({})
  .describe('Alerts and forecasts.')

export type WatchConfig = z.output<typeof section>
