// SPDX-License-Identifier: Apache-2.0
//
// This library is loaded into a server with LD_PRELOAD, and makes its disk calls fail. DISK_ORDERS
// names a file with one word. Without the file, all calls work normally.
//   sync-error   fsync and fdatasync of files in .../log/ fail with EIO
//   write-error  pwrite to files in .../log/ fails with EIO
//   sync-lies    fsync and fdatasync report success and do nothing
//   no-direct    pwrite to files with O_DIRECT fails with EINVAL
// Each pwrite with O_DIRECT adds a line to DISK_ORDERS.direct: "written" or "refused", and then
// "log" or "table".

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int ordered(const char* what) {
  const char* path = getenv("DISK_ORDERS");
  if (path == NULL) return 0;
  int orders = (int)syscall(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
  if (orders < 0) return 0;
  char word[32] = {0};
  ssize_t length = read(orders, word, sizeof word - 1);
  close(orders);
  return length > 0 && strncmp(word, what, strlen(what)) == 0;
}

static int is_of_the_log(int file) {
  char link[64], path[4096] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  if (readlink(link, path, sizeof path - 1) < 0) return 0;
  return strstr(path, "/log/") != NULL;
}

static int fails(int file) {
  int saved = errno;
  int yes = ordered("sync-error") && is_of_the_log(file);
  errno = saved;
  return yes;
}

int fdatasync(int file) {
  if (fails(file)) {
    errno = EIO;
    return -1;
  }
  if (ordered("sync-lies")) return 0;
  return (int)syscall(SYS_fdatasync, file);
}

int fsync(int file) {
  if (fails(file)) {
    errno = EIO;
    return -1;
  }
  if (ordered("sync-lies")) return 0;
  return (int)syscall(SYS_fsync, file);
}

static ssize_t write_directly(int file, const void* bytes, size_t length, off_t offset) {
  errno = EINVAL;
  ssize_t written = ordered("no-direct") ? -1 : syscall(SYS_pwrite64, file, bytes, length, offset);
  int saved = errno;
  char path[4096];
  snprintf(path, sizeof path, "%s.direct", getenv("DISK_ORDERS"));
  int notes = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  dprintf(notes, "%s %s\n", written < 0 ? "refused" : "written",
          is_of_the_log(file) ? "log" : "table");
  close(notes);
  errno = saved;
  return written;
}

ssize_t pwrite(int file, const void* bytes, size_t length, off_t offset) {
  if (ordered("write-error") && is_of_the_log(file)) {
    errno = EIO;
    return -1;
  }
  if ((fcntl(file, F_GETFL) & O_DIRECT) != 0) return write_directly(file, bytes, length, offset);
  return syscall(SYS_pwrite64, file, bytes, length, offset);
}

ssize_t pwrite64(int file, const void* bytes, size_t length, off_t offset) {
  return pwrite(file, bytes, length, offset);
}
