/*
 * LD_PRELOAD library with which the chaos runs inject flush faults into one process.
 *
 * HIGHWATER_DISK_FAULT names a control file. Its contents select the fault for files whose path
 * contains PART. If it is empty or missing, there is no fault.
 *
 *   fail PART      flushes fail with EIO
 *   slow MS PART   flushes take MS milliseconds longer
 *   hang PART      flushes block until the control file changes
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/*
 * Returns 0 if the flush may proceed, EAGAIN while it must hang, or the error number with which it
 * must fail. Sleeps first if the flush must be slow.
 */
static int fault(int fd) {
  const char *path = getenv("HIGHWATER_DISK_FAULT");
  if (!path) return 0;
  int control = open(path, O_RDONLY | O_CLOEXEC);
  if (control < 0) return 0;
  char text[512] = {0};
  ssize_t length = read(control, text, sizeof text - 1);
  close(control);
  if (length <= 0) return 0;
  char part[256] = {0}, link[64], name[512] = {0};
  unsigned wait_ms = 0;
  int fails = sscanf(text, "fail %255s", part) == 1;
  int hangs = sscanf(text, "hang %255s", part) == 1;
  if (!fails && !hangs && sscanf(text, "slow %u %255s", &wait_ms, part) != 2) return 0;
  snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
  if (readlink(link, name, sizeof name - 1) < 0 || !strstr(name, part)) return 0;
  if (fails) return EIO;
  usleep(hangs ? 50000 : wait_ms * 1000);
  return hangs ? EAGAIN : 0;
}

static int flush(const char *call, int fd) {
  int error;
  do error = fault(fd);
  while (error == EAGAIN);
  if (error) {
    errno = error;
    return -1;
  }
  int (*real)(int) = (int (*)(int))dlsym(RTLD_NEXT, call);
  return real(fd);
}

int fdatasync(int fd) { return flush("fdatasync", fd); }
int fsync(int fd) { return flush("fsync", fd); }
