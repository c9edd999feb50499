// Shim for programs that cannot preload libfaketime (docs/decisions/013). It loads the library after the program's
// allocator is ready, and uses it only for the wall clock.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <stddef.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

typedef int read_clock(clockid_t, struct timespec *);

static int from_kernel(clockid_t clock, struct timespec *now) { return syscall(SYS_clock_gettime, clock, now); }

static read_clock *real = from_kernel;
static read_clock *faked = from_kernel;

int clock_gettime(clockid_t clock, struct timespec *now) {
  // libfaketime allocates, and an allocator may ask for the time.
  static __thread int is_inside __attribute__((tls_model("initial-exec")));
  if (clock != CLOCK_REALTIME || is_inside) return real(clock, now);
  is_inside = 1;
  int result = faked(clock, now);
  is_inside = 0;
  return result;
}

int gettimeofday(struct timeval *now, void *zone) {
  if (zone != NULL) *(struct timezone *)zone = (struct timezone){0};
  struct timespec exact;
  int result = clock_gettime(CLOCK_REALTIME, &exact);
  TIMESPEC_TO_TIMEVAL(now, &exact);
  return result;
}

time_t time(time_t *now) {
  struct timespec exact;
  clock_gettime(CLOCK_REALTIME, &exact);
  if (now != NULL) *now = exact.tv_sec;
  return exact.tv_sec;
}

#ifdef __aarch64__
#define VDSO_NAME "__kernel_clock_gettime"
#else
#define VDSO_NAME "__vdso_clock_gettime"
#endif

// Go bypasses libc and finds clock_gettime in the vDSO, through the auxiliary vector (vdso(7)). This is the smallest
// ELF object that Go accepts as a vDSO (runtime/vdso_linux.go). Its load offset is zero, so its addresses are absolute.
static struct vdso {
  Elf64_Ehdr header;
  Elf64_Phdr segments[2];
  Elf64_Dyn dynamic[5];
  Elf64_Verdef version;
  Elf64_Sym symbols[2];
  struct { Elf64_Word bucket_count, symbol_count, buckets[1], chains[2]; } hash;
} vdso = {
  .header = {.e_ident = ELFMAG, .e_phoff = offsetof(struct vdso, segments), .e_phentsize = sizeof(Elf64_Phdr), .e_phnum = 2},
  .segments = {{.p_type = PT_LOAD, .p_vaddr = (uintptr_t)&vdso}, {.p_type = PT_DYNAMIC, .p_offset = offsetof(struct vdso, dynamic)}},
  .dynamic = {{DT_STRTAB, {(uintptr_t)VDSO_NAME}}, {DT_SYMTAB, {(uintptr_t)vdso.symbols}}, {DT_HASH, {(uintptr_t)&vdso.hash}},
              {DT_VERDEF, {(uintptr_t)&vdso.version}}},
  .version = {.vd_flags = VER_FLG_BASE},
  .symbols = {[1] = {.st_info = ELF64_ST_INFO(STB_GLOBAL, STT_FUNC), .st_shndx = SHN_ABS, .st_value = (uintptr_t)clock_gettime}},
  .hash = {.bucket_count = 1, .symbol_count = 2, .buckets = {1}},
};

// The vector follows the environment, which follows the arguments. The C library has read it already.
static void stand_in_for_vdso(int count, char **arguments) {
  char **word = arguments + count + 1;
  while (*word != NULL) word++;
  for (Elf64_auxv_t *entry = (void *)(word + 1); entry->a_type != AT_NULL; entry++)
    if (entry->a_type == AT_SYSINFO_EHDR) entry->a_un.a_val = (uintptr_t)&vdso;
}

// If libfaketime fails to load, the clock is unchanged and verification of the clock-skew fault fails.
__attribute__((constructor)) static void start(int count, char **arguments) {
  faked = real = dlsym(RTLD_NEXT, "clock_gettime");
  stand_in_for_vdso(count, arguments);
  void *library = dlopen("/usr/local/lib/clock/libfaketimeMT.so.1", RTLD_NOW | RTLD_LOCAL);
  if (library != NULL) faked = dlsym(library, "clock_gettime");
}
