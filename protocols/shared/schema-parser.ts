import { z } from 'zod'

/** Compiling takes as long as some hundred checks, and most schemas are used a few times only. */
export const COMPILE_AFTER_USES = 100

/** `schema.safeParse`, which zod compiles once it is in steady use. What the compiled code refuses, zod checks again as usual. */
export function parserOf<T>(schema: z.ZodType<T>): (input: unknown) => z.ZodSafeParseResult<T> {
  let current = schema
  let uses = 0
  return (input) => {
    // A browser page may not be allowed to compile code from text.
    if (++uses === COMPILE_AFTER_USES && z.config().jitless !== true) current = z.compile(schema)
    // Without `jitless`, zod generates code for each object of the schema at its first use, which slows a node's start.
    return uses < COMPILE_AFTER_USES ? schema.safeParse(input, { jitless: true }) : current.safeParse(input)
  }
}
