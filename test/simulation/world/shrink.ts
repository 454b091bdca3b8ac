/** Cuts a failing story down until no single step can be left out, and no overlap is needless. */
import type { Story } from './story.ts'

/** @param replay - resolves with the outcome if the story still fails in the same way */
export async function shrink<Outcome extends { story: Story }>(
  failed: Outcome,
  replay: (story: Story) => Promise<Outcome | undefined>,
): Promise<Outcome> {
  let best = failed
  const tried = new Set<string>()
  const attempt = async (steps: Story['steps']): Promise<void> => {
    const key = JSON.stringify(steps)
    if (tried.has(key) || key === JSON.stringify(best.story.steps)) return
    tried.add(key)
    best = (await replay({ ...best.story, steps })) ?? best
  }
  // The first step founds the mesh. Later steps go first, because fewer others depend on them.
  const leaveOut = async (count: number): Promise<void> => {
    for (let end = best.story.steps.length; end > count; end = Math.min(end - count, best.story.steps.length))
      await attempt(best.story.steps.toSpliced(end - count, count))
  }
  await attempt(best.story.steps.map(({ sentence }) => ({ sentence })))
  for (let count = best.story.steps.length >> 2; count > 1; count >>= 1) await leaveOut(count)
  for (let before; before !== best;) {
    before = best
    await leaveOut(1)
    for (let at = 0; at < best.story.steps.length; at++)
      await attempt(best.story.steps.with(at, { sentence: best.story.steps[at].sentence }))
  }
  return best
}
