/*
 * The ownership of one agent: step-commands.ts, and `agent-move` in commands.ts. Each step is a command in the cell's log.
 * A member may propose any step that it could ever have built, so proposals can be late, repeated or lost.
 */
#define IGNORES_THE_GENERATION (defect == 1)
#define IGNORES_THE_STEP_COUNT (defect == 2)
#define IGNORES_THE_MAILBOX (defect == 3)
#define MOVE_KEEPS_THE_GENERATION (defect == 4)

byte generation, owner;
byte steps, sent;
bool waiting[LETTERS];
/* History */
byte ownerOf[GENERATIONS];
byte handled;
bool wasHandled[LETTERS];

#define VIEW(unused) (steps + 256 * sent + 65536 * owner)

/* Each step has handled one letter, and none is lost. */
inline invariants() { assert(steps == handled && handled <= sent) }

inline send() { /* step */
  sent < LETTERS -> waiting[sent] = true; sent++
}

inline move(n) { /* step: n < NODES */
  generation + 1 < GENERATIONS ->
  owner = n;
  if :: !MOVE_KEEPS_THE_GENERATION -> generation++; ownerOf[generation] = n :: else fi
}

/* Member n has built a step as the owner in generation g, on `base` earlier steps. */
#define COULD_BUILD (g <= generation && ownerOf[g] == n && letter < sent)
#define IS_CURRENT ((g == generation || IGNORES_THE_GENERATION) && (base == steps || IGNORES_THE_STEP_COUNT) && (waiting[letter] || IGNORES_THE_MAILBOX))

/* Only the owner changes the agent, only from its latest state, and no letter is handled twice. */
inline commit(n, g, base, letter) { /* step: n < NODES, g < GENERATIONS, base < LETTERS, letter < LETTERS */
  COULD_BUILD && IS_CURRENT ->
  assert(n == owner && base == steps && !wasHandled[letter]);
  steps++; waiting[letter] = false; wasHandled[letter] = true; handled++
}

/* A step is also refused if an earlier step of the agent in the same command was. */
inline refuse(n, g, base, letter, follows) { /* step: n < NODES, g < GENERATIONS, base < LETTERS, letter < LETTERS, follows < 2 */
  COULD_BUILD && (!IS_CURRENT || follows) -> skip
}
