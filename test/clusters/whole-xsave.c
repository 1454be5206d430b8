/*
 * Lets Debian 12's User-mode Linux boot on CPUs with AMX. guest.sh preloads it.
 *
 * That kernel restores the vector registers of its processes from a buffer that ends before the AMX tiles. Linux only accepts the whole XSAVE area,
 * so the guest's first process dies. This pads the buffer with zeros, which are the tiles' initial state. No process of the guest can use them.
 */

#define _GNU_SOURCE
#include <cpuid.h>
#include <dlfcn.h>
#include <elf.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/types.h>
#include <sys/uio.h>

/* With AMX, the area has 11,008 bytes. The guest has one CPU, so one buffer is enough. */
static char padded[16384];
static size_t area_bytes;
static long (*real_ptrace)(enum __ptrace_request, ...);

__attribute__((constructor)) static void set_up(void) {
  unsigned int eax, ebx, ecx, edx;
  __cpuid_count(0xd, 0, eax, ebx, ecx, edx);
  area_bytes = ebx;
  real_ptrace = dlsym(RTLD_NEXT, "ptrace");
}

long ptrace(enum __ptrace_request request, ...) {
  va_list arguments;
  va_start(arguments, request);
  pid_t pid = va_arg(arguments, pid_t);
  void *address = va_arg(arguments, void *);
  struct iovec *given = va_arg(arguments, void *);
  va_end(arguments);

  int sets_area = request == PTRACE_SETREGSET && (size_t)address == NT_X86_XSTATE;
  if (!sets_area || given->iov_len >= area_bytes || area_bytes > sizeof padded) {
    return real_ptrace(request, pid, address, given);
  }

  memcpy(padded, given->iov_base, given->iov_len);
  struct iovec whole = {padded, area_bytes};
  return real_ptrace(request, pid, address, &whole);
}
