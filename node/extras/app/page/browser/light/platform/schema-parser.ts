import type { z } from 'zod'

/** A page may not compile schemas, so zod's compiler stays out of the light node. */
export function parserOf<T>(schema: z.ZodType<T>): (input: unknown) => z.ZodSafeParseResult<T> {
  return (input) => schema.safeParse(input)
}
