/* Usage: delay-line TAP TAP MILLISECONDS. Passes frames between two taps after a delay, and loses none. */
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

struct frame {
  struct frame *next;
  double due_ms;
  int to, length;
  char bytes[2048];
};

static double now_ms(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1e3 + now.tv_nsec / 1e6;
}

static int open_tap(const char *name) {
  struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI};
  strncpy(request.ifr_name, name, IFNAMSIZ - 1);
  int tap = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
  if (tap >= 0 && ioctl(tap, TUNSETIFF, &request) == 0) return tap;
  perror(name);
  exit(1);
}

int main(int count, char **args) {
  if (count != 4) return 2;
  struct pollfd taps[] = {{open_tap(args[1]), POLLIN, 0}, {open_tap(args[2]), POLLIN, 0}};
  /* Both directions have the same delay, so one queue is in the order of the due times. */
  struct frame *first = NULL, *last = NULL, *fresh = malloc(sizeof *fresh);
  for (double delay_ms = atof(args[3]);;) {
    double wait_ms = first ? first->due_ms - now_ms() : 0;
    poll(taps, 2, !first ? -1 : wait_ms > 0 ? (int)wait_ms + 1 : 0);
    for (int side = 0; side < 2; side++)
      for (int taken = 0; taken < 256 && (fresh->length = read(taps[side].fd, fresh->bytes, sizeof fresh->bytes)) > 0; taken++) {
        fresh->next = NULL;
        fresh->due_ms = now_ms() + delay_ms;
        fresh->to = taps[1 - side].fd;
        if (first) last->next = fresh;
        else first = fresh;
        last = fresh;
        if (!(fresh = malloc(sizeof *fresh))) return 1;
      }
    for (double now = now_ms(); first && first->due_ms <= now;) {
      struct frame *due = first;
      if (write(due->to, due->bytes, due->length) < 0) perror("write");
      first = due->next;
      free(due);
    }
  }
}
