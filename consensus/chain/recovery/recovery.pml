/*
 * The recovery of a halted chain: recoverer.ts and plan.ts. Signers 0 and 1 are honest, and a third signer lies.
 * Heights count from the last final epoch. A statement is the number 2 * height + variant, and 0 is no statement.
 * The two variants stand for the contents that the liar's pledge can choose.
 */
#define LOG_STAYS_BEHIND (defect == 1)
#define SIGNS_AT_A_USED_HEIGHT (defect == 2)
#define NEEDS_NO_OTHER_HONEST_SIGNER (defect == 3)
#define PLEDGES_ITS_MOVED_LOG (defect == 4)
#define TAKES_ANY_NEXT_HEIGHT (defect == 5)
#define NEVER_GIVES_UP (defect == 6) /* never ends */

#define MIN_SKIP 3
#define TOP 30  /* an assertion shows that no height reaches this */

/* On disk */
byte wal[2] = 1;    /* the signer never votes below this height */
byte mine[2];       /* the statement that it has signed and not given up */
byte followed[2];   /* the last recovery epoch that it has stored */
/* In memory */
byte signing[2];    /* the statement for which it has just moved its log */
byte floorBefore[2];  /* its floor before that, which it pledges until the signature is on disk */
byte peerFloor[2], peerSigned[2];                  /* the last pledge of the other honest signer */
byte liarFloor[2], liarVariant[2], liarSigned[2];  /* the last pledge of the liar */
/* History: for each height, the statement's variant plus one */
byte history[2 * TOP];
byte lies, crashes;
hidden byte h;

#define MAX(a, b) (a > b -> a : b)
#define ROUNDED(height) (TAKES_ANY_NEXT_HEIGHT -> height : (height + 3) / 4 * 4)
#define HEIGHT(s) ((s) / 2)
#define SIGNED_AT(n, height) history[n * TOP + (height)]
#define HAS_SIGNED(n, s) (SIGNED_AT(n, HEIGHT(s)) == 1 + (s) % 2)
#define ABOVE_LOG(n) (SIGNS_AT_A_USED_HEIGHT -> MIN_SKIP : (wal[n] < MIN_SKIP -> MIN_SKIP : ROUNDED(wal[n] + 1)))
#define FLOOR(n) (mine[n] -> HEIGHT(mine[n]) : (signing[n] && !PLEDGES_ITS_MOVED_LOG -> floorBefore[n] : ABOVE_LOG(n)))
#define HIGHEST(n) MAX(FLOOR(n), MAX(peerFloor[n], liarFloor[n]))
#define IS_CLOSE(n) (HEIGHT(mine[n]) + 1 == HIGHEST(n) || HEIGHT(peerSigned[n]) + 1 == HIGHEST(n) || HEIGHT(liarSigned[n]) + 1 == HIGHEST(n))
#define PLAN(n) (2 * (HIGHEST(n) + IS_CLOSE(n)) + liarVariant[n])
#define IS_IDLE(n) (!followed[n] && !signing[n])
#define CAN_PLAN(n) (IS_IDLE(n) && peerFloor[n] && liarFloor[n])
#define MOVED_ON(n, floor, s) (s != mine[n] && (floor > HEIGHT(mine[n]) || HEIGHT(s) >= HEIGHT(mine[n])))
#define VIEW(n) (wal[n] + 100 * mine[n] + 10000 * followed[n])
#define ENDED (followed[0] > 0 && followed[0] == followed[1])

inline invariants() {
  /* Followers agree at the height of a recovery. */
  assert(HEIGHT(followed[0]) != HEIGHT(followed[1]) || followed[0] == followed[1]);
  /* A signer cannot vote at or below a height that it has signed, also after a crash. */
  for (h : MIN_SKIP .. TOP - 1) { assert((!SIGNED_AT(0, h) || wal[0] > h) && (!SIGNED_AT(1, h) || wal[1] > h)) }
  skip
}

inline forget(n) { signing[n] = 0; floorBefore[n] = 0; peerFloor[n] = 0; peerSigned[n] = 0; liarFloor[n] = 0; liarVariant[n] = 0; liarSigned[n] = 0 }

/* A node never stores two epochs at one height, and stores only what both honest signers have signed. */
inline store(n, s) {
  assert(HEIGHT(s) > HEIGHT(followed[n]) && HAS_SIGNED(0, s) && HAS_SIGNED(1, s));
  followed[n] = s; mine[n] = 0; forget(n)
}

inline hear(n) { /* fair step: n < 2 */
  IS_IDLE(n) && !followed[1 - n] && (peerFloor[n] != FLOOR(1 - n) || peerSigned[n] != mine[1 - n]) ->
  peerFloor[n] = FLOOR(1 - n); peerSigned[n] = mine[1 - n]
}

/* The liar tells each signer what it likes, and gives or withholds its signature. */
inline lie(n, raise, variant, signs) { /* step: n < 2, raise < 4, variant < 2, signs < 2 */
  IS_IDLE(n) && lies < LIES ->
  lies++; liarFloor[n] = MIN_SKIP + raise; liarVariant[n] = variant; liarSigned[n] = (signs -> mine[n] : 0)
}

/* A recovery can end only if the liar cooperates in the end. Otherwise the operators must leave it out. */
inline cooperate(n) { /* fair step: n < 2 */
  IS_IDLE(n) && (liarFloor[n] != MIN_SKIP || liarVariant[n] || liarSigned[n] != mine[n]) ->
  liarFloor[n] = MIN_SKIP; liarVariant[n] = 0; liarSigned[n] = mine[n]
}

inline moveLog(n) { /* fair step: n < 2 */
  CAN_PLAN(n) && !mine[n] ->
  floorBefore[n] = FLOOR(n); signing[n] = PLAN(n); assert(HEIGHT(signing[n]) < TOP - 1);
  wal[n] = MAX(wal[n], HEIGHT(signing[n]) + !LOG_STAYS_BEHIND)
}

/* A signer signs one statement per height. */
inline sign(n) { /* fair step: n < 2 */
  signing[n] ->
  assert(!SIGNED_AT(n, HEIGHT(signing[n])));
  mine[n] = signing[n]; signing[n] = 0; floorBefore[n] = 0; SIGNED_AT(n, HEIGHT(mine[n])) = 1 + mine[n] % 2
}

inline giveUp(n) { /* fair step: n < 2 */
  CAN_PLAN(n) && mine[n] && mine[n] != PLAN(n) && !NEVER_GIVES_UP &&
  (MOVED_ON(n, peerFloor[n], peerSigned[n]) || MOVED_ON(n, liarFloor[n], liarSigned[n])) ->
  mine[n] = 0
}

inline complete(n) { /* fair step: n < 2 */
  IS_IDLE(n) && mine[n] && liarSigned[n] == mine[n] && (peerSigned[n] == mine[n] || NEEDS_NO_OTHER_HONEST_SIGNER) ->
  store(n, mine[n])
}

/* The other signer follows a statement that this one has signed at some time. */
inline adopt(n) { /* fair step: n < 2 */
  !signing[n] && HEIGHT(followed[1 - n]) > HEIGHT(followed[n]) -> store(n, followed[1 - n])
}

/* The liar completes a statement itself, even one that both honest signers have given up. 60 is 2 * TOP. */
inline offer(n, s) { /* step: n < 2, s < 60 */
  !signing[n] && HEIGHT(s) > HEIGHT(followed[n]) && HAS_SIGNED(0, s) && HAS_SIGNED(1, s) -> store(n, s)
}

inline crash(n) { /* step: n < 2 */
  !followed[n] && crashes < CRASHES -> crashes++; forget(n)
}
