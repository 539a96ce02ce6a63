// SPDX-License-Identifier: Apache-2.0
//
// Moves the calendar clock of a process through LD_PRELOAD. The link CLOCK_OFFSET_LINK points to
// the number of seconds.

#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec* now) {
  const int result = (int)syscall(SYS_clock_gettime, clock, now);
  char seconds[24] = {0};
  if (result == 0 && clock == CLOCK_REALTIME &&
      readlink(getenv("CLOCK_OFFSET_LINK"), seconds, sizeof seconds - 1) > 0) {
    now->tv_sec += atol(seconds);
  }
  return result;
}

time_t time(time_t* seconds) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (seconds != NULL) *seconds = now.tv_sec;
  return now.tv_sec;
}

// The log takes its times from here, and so shows that the clock is wrong.
int gettimeofday(struct timeval* restrict result, void* restrict zone) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  *result = (struct timeval){.tv_sec = now.tv_sec, .tv_usec = now.tv_nsec / 1000};
  return 0;
}
