import { z } from 'zod'
import { defineRoute } from '../../../base/http/route.ts'
import { count } from '../../../base/http/shapes.ts'

const path = z.array(z.number())

const forecast = z
  .object({
    series: z.string(),
    unit: z.enum(['bytes', 'none']),
    stepS: z.number(),
    startMs: z.number().describe('When the first forecast step begins'),
    recent: z.array(z.number().nullable()).describe('The means of the steps before it; null is a gap'),
    history: z.array(z.number().nullable()).exactOptional().describe('As many of those means as were asked for'),
    point: path.describe('The expected mean of each step'),
    lower: path.describe('The lower bound of the 95 % interval'),
    upper: path,
    coverage: z.object({ held: count, of: count }).describe('How often such intervals held in the backtest'),
    action: z.string().nullable().describe('What to do about it'),
  })
  .meta({ id: 'Forecast' })
export type Forecast = z.output<typeof forecast>

export const showForecast = defineRoute({
  method: 'GET',
  path: '/api/v1/forecast',
  policy: 'read',
  action: 'forecast.read',
  resources: ({ series }) => [series],
  summary: 'Forecasts a signal, coherence, disk use or another watched series.',
  params: z.strictObject({
    series: z.string().min(1).max(140),
    forSeconds: z.number().positive().exactOptional().describe('By default an hour, or as far as the history allows'),
    history: z.int().min(1).max(2016).exactOptional().describe('Also return this many of the last means'),
    readings: z.boolean().exactOptional().describe('Forecast from the last kept reading on. It needs `readings.read`'),
  }),
  answers: { document: forecast },
})
