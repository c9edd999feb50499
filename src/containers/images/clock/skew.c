// Shifts the wall clock of a dynamically linked program (contributing/fault-injection.md#clock-skew). src/schema/faults/clock-skew.ts describes its files.
// Use only functions that musl and every glibc have. Reading the clock must not allocate, because allocators read it.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <elf.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>
#pragma weak dlvsym

#define FOLDER "/opt/firedrill-clock/"
enum { MILLION = 1000000, BILLION = 1000000000, REFRESH_MS = 100 };

static int from_kernel(clockid_t clock, struct timespec *now) { return syscall(SYS_clock_gettime, clock, now); }

static int (*read_real)(clockid_t, struct timespec *) = from_kernel;
static volatile long offset_ms, refreshed_period;
static const char *fixed_start;
static struct receipt { char setting[48], program[16]; } latest;

static long to_ms(struct timespec time) { return time.tv_sec * 1000 + time.tv_nsec / MILLION; }

static struct timespec shift(struct timespec time, long ms) {
  long ns = time.tv_nsec + ms % 1000 * MILLION + BILLION;
  return (struct timespec){time.tv_sec + ms / 1000 + ns / BILLION - 1, ns % BILLION};
}

// Unlike the C library's wrappers, system calls are not cancellation points.
static long transfer(long call, const char *path, void *bytes, long size, long position) {
  long file = syscall(SYS_openat, AT_FDCWD, path, O_CLOEXEC | (call == SYS_pwrite64 ? O_WRONLY : O_RDONLY));
  if (file < 0) return file;
  long count = syscall(call, file, bytes, size, position);
  syscall(SYS_close, file);
  return count;
}

static void write_receipt(struct receipt receipt) {
  latest = receipt;
  transfer(SYS_pread64, "/proc/self/comm", receipt.program, sizeof receipt.program, 0);
  transfer(SYS_pwrite64, FOLDER "receipts", &receipt, sizeof receipt, getpid() * sizeof receipt);
}

// The file is missing or empty while Docker replaces it, and the previous offset then still applies.
static void refresh(long period) {
  int saved_errno = errno;
  struct receipt next = {0};
  if (transfer(SYS_pread64, FOLDER "setting", next.setting, sizeof next.setting - 1, 0) > 0) {
    offset_ms = atol(next.setting);
    if (strcmp(next.setting, latest.setting) != 0) write_receipt(next);
  }
  refreshed_period = period;
  errno = saved_errno;
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  int result = read_real(clock, now);
  if (result != 0 || (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE)) return result;
  long period = to_ms(*now) / REFRESH_MS;
  if (period != refreshed_period && fixed_start == NULL) refresh(period);
  *now = shift(*now, offset_ms);
  return 0;
}

int gettimeofday(struct timeval *now, void *zone) {
  if (zone != NULL) *(struct timezone *)zone = (struct timezone){0};
  struct timespec exact;
  int result = clock_gettime(CLOCK_REALTIME, &exact);
  if (now != NULL) TIMESPEC_TO_TIMEVAL(now, &exact);
  return result;
}

time_t time(time_t *now) {
  struct timespec exact;
  clock_gettime(CLOCK_REALTIME, &exact);
  if (now != NULL) *now = exact.tv_sec;
  return exact.tv_sec;
}

// Before glibc 2.36, dlsym can return an obsolete version of pthread_cond_timedwait.
static void *find_original(const char *name) {
  void *versioned = dlvsym == NULL ? NULL : dlvsym(RTLD_NEXT, name, "GLIBC_2.3.2");
  return versioned != NULL ? versioned : dlsym(RTLD_NEXT, name);
}

// The kernel compares deadlines with the real clock. A condition variable does not reveal its clock, but only a wall
// clock deadline lies between the years 2001 and 2128. The others are monotonic or relative, or mean "never".
#define TIMED_WAIT(name, parameters, ...)                                                             \
  int name parameters {                                                                               \
    static int(*original) parameters;                                                                 \
    if (original == NULL) original = find_original(#name);                                            \
    struct timespec real;                                                                             \
    if (deadline != NULL && deadline->tv_sec > BILLION && deadline->tv_sec < 5L * BILLION) {          \
      real = shift(*deadline, -offset_ms);                                                            \
      deadline = &real;                                                                               \
    }                                                                                                 \
    return original(__VA_ARGS__);                                                                     \
  }
typedef const struct timespec *deadline_t;
TIMED_WAIT(pthread_cond_timedwait, (pthread_cond_t *condition, pthread_mutex_t *mutex, deadline_t deadline), condition, mutex, deadline)
TIMED_WAIT(pthread_mutex_timedlock, (pthread_mutex_t *mutex, deadline_t deadline), mutex, deadline)
TIMED_WAIT(sem_timedwait, (sem_t *semaphore, deadline_t deadline), semaphore, deadline)
TIMED_WAIT(clock_nanosleep, (clockid_t clock, int flags, deadline_t deadline, struct timespec *left), clock, flags, deadline, left)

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

// Only a Go program that is linked with the C library exports this.
extern char _cgo_topofstack __attribute__((weak));

// The vector follows the environment.
static void stand_in_for_vdso(void) {
  char **word = environ;
  while (*word != NULL) word++;
  for (Elf64_auxv_t *entry = (void *)(word + 1); entry->a_type != AT_NULL; entry++)
    if (entry->a_type == AT_SYSINFO_EHDR) entry->a_un.a_val = (uintptr_t)&vdso;
}

__attribute__((constructor)) static void start(void) {
  read_real = dlsym(RTLD_NEXT, "clock_gettime") ?: from_kernel;
  // musl looks up the real vDSO at its first reading.
  struct timespec now;
  read_real(CLOCK_REALTIME, &now);
  if (&_cgo_topofstack != NULL) stand_in_for_vdso();
  // A Unix time at which this process's clock starts, regardless of the setting.
  fixed_start = getenv("FIREDRILL_CLOCK_START_MS");
  if (fixed_start != NULL) offset_ms = atol(fixed_start) - to_ms(now);
  write_receipt(latest);
}
