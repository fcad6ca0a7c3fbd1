/*
 * Slow flushes, for LD_PRELOAD. The file named by SSYNCD_TEST_FLUSH holds one native int64: the
 * nanoseconds by which each flush is delayed. The delay precedes the flush, so the data of a process
 * that is killed meanwhile has not reached the disk.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

static const volatile int64_t *delay;

__attribute__((constructor)) static void map_delay(void) {
  const char *name = getenv("SSYNCD_TEST_FLUSH");
  int fd = name == NULL ? -1 : open(name, O_RDONLY | O_CLOEXEC);
  delay = mmap(NULL, sizeof(int64_t), PROT_READ, MAP_SHARED, fd, 0);
  if (delay == MAP_FAILED) {
    abort();
  }
  close(fd);
}

static void wait_for_disk(void) {
  if (*delay > 0) {
    usleep((useconds_t)(*delay / 1000));
  }
}

int fsync(int fd) {
  wait_for_disk();
  return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
  wait_for_disk();
  return (int)syscall(SYS_fdatasync, fd);
}

int msync(void *address, size_t length, int flags) {
  wait_for_disk();
  return (int)syscall(SYS_msync, address, length, flags);
}
