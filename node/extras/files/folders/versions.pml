/*
 * The versions and keys of a folder: format/version.ts, format/access.ts, device/sharing.ts, home/commits.ts and
 * home/commands.ts.
 * A device builds on the version that it read last. It may cheat, and may do so after it has lost its role.
 */
#define SWAPS_ANY_HEAD (defect == 1)
#define ACCEPTS_AN_OLDER_LIST (defect == 2)
#define UNSHARE_KEEPS_THE_KEY (defect == 3)
#define WRITERS_SIGN_LISTS (defect == 4)
#define TAKES_ANY_SIGNER (defect == 5)
#define TRUSTS_AN_UNCOMMITTED_LIST (defect == 6)

#define UNLISTED 0
#define READER 1
#define WRITER 2
#define OWNER 3

/* How a device cheats: it names the head as its base, or it also copies the head's counters. */
#define HONEST 0
#define FALSE_BASE 1
#define FALSE_COUNTERS 2

byte head;                       /* versions are numbered by the sum of their counters */
byte list[VERSIONS];             /* the access list of each version */
byte roles[VERSIONS] = OWNER;    /* of each list, in two bits for each device; device 0 owns the first */
byte key[VERSIONS];              /* the newest identity in each list's keyring */
byte base[DEVICES];
byte opens[DEVICES] = 255;       /* history: the newest identity that was ever sealed to a device */
hidden byte i;

#define ROLE(v, d) ((roles[list[v]] >> (2 * d)) & 3)
#define READS(d) (opens[d] == key[list[head]] || (d == 0 && opens[0] == 255 && key[list[head]] == 0))
#define VIEW(unused) (READS(0) + 2 * READS(1) + 4 * READS(2) + 8 * key[list[head]] + 512 * head)
#define IS_SUCCESSOR(d) ((base[d] == head || cheat == FALSE_COUNTERS || SWAPS_ANY_HEAD) && (list[base[d]] == list[head] || ACCEPTS_AN_OLDER_LIST))

/* Exactly the listed devices can read what is written next. */
inline invariants() {
  for (i : 0 .. DEVICES - 1) { assert(READS(i) == (ROLE(head, i) != UNLISTED)) }
  skip
}

inline read(d) { /* step: d < DEVICES */
  true -> base[d] = head
}

/* Only a current writer changes the folder, and no version is replaced by a device that has not seen it by mistake. */
inline write(d, cheat) { /* step: d < DEVICES, cheat < 3 */
  head + 1 < VERSIONS ->
  if
  :: IS_SUCCESSOR(d) && ROLE(base[d], d) >= WRITER ->
    assert(ROLE(head, d) >= WRITER && (base[d] == head || cheat == FALSE_COUNTERS));
    head++; list[head] = list[base[d]]
  :: else
  fi
}

/* Only a current owner changes the list. A removal or a new guest adds an identity, which is sealed to the listed devices. */
inline setRole(d, other, role, cheat) { /* step: d < DEVICES, other < DEVICES, role < 4, cheat < 3 */
  head + 1 < VERSIONS && d != other && role != ROLE(base[d], other) ->
  if
  :: IS_SUCCESSOR(d) && ROLE(base[d], d) >= (WRITERS_SIGN_LISTS -> WRITER : OWNER) ->
    assert(ROLE(head, d) == OWNER);
    head++; list[head] = list[head - 1] + 1;
    roles[list[head]] = (roles[list[base[d]]] & ~(3 << (2 * other))) | (role << (2 * other));
    key[list[head]] = key[list[base[d]]] + ((role == UNLISTED && !UNSHARE_KEEPS_THE_KEY) || (role == READER && ROLE(base[d], other) == UNLISTED));
    for (i : 0 .. DEVICES - 1) { opens[i] = (ROLE(head, i) != UNLISTED -> key[list[head]] : opens[i]) }
    skip
  :: else
  fi
}

/* A host or a device reads a version that d has signed, without the home cell. It takes only a writer's. */
inline offer(d, isTaken) { /* step: d < DEVICES, isTaken < 2 */
  isTaken == (ROLE(base[d], d) >= WRITER || TAKES_ANY_SIGNER) -> assert(!isTaken || ROLE(base[d], d) >= WRITER)
}

/* An owner has signed a list that makes d a writer, and has not committed it. The home cell must refuse d. */
inline usurp(d) { /* step: d < DEVICES */
  ROLE(head, d) < WRITER -> assert(!TRUSTS_AN_UNCOMMITTED_LIST)
}
