#define _GNU_SOURCE
#include "cffmpeg.h"

#include <cloader.h>
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <malloc.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <unistd.h>

#define TEXT_(x) #x
#define TEXT(x) TEXT_(x)
#define SONAME(name, major) "lib" name ".so." TEXT(major)

static struct cffmpeg_functions functions;
static struct cffmpeg_filter_functions filter_functions;
static void (*register_devices)(void);

static _Thread_local char log_line[512];
static _Thread_local long lost_count;
static _Thread_local const AVFormatContext *segmented_input;
static _Thread_local int segment_faults;
static _Thread_local int chunk_state;
static _Thread_local struct cffmpeg_peer last_peer;

static bool begins(const char *text, const char *prefix) { return strncmp(text, prefix, strlen(prefix)) == 0; }

// The HLS and DASH demuxers report their faults in no other way.
static void note_segments(void *source, const char *format, va_list arguments) {
    const char *name = segmented_input->iformat == NULL ? "" : segmented_input->iformat->name;
    bool is_dash = strcmp(name, "dash") == 0;
    if (!is_dash && strcmp(name, "hls") != 0) return;
    if (begins(format, "Failed to open segment") || begins(format, "Failed to open fragment") ||
        begins(format, "Unable to open key file") || strstr(format, " segments ahead, expired") != NULL) {
        segment_faults |= CFFMPEG_SEGMENT_MISSED;
    } else if (begins(format, "Failed to reload playlist") || begins(format, "Failed to open an initialization section")) {
        segment_faults |= CFFMPEG_SEGMENTS_STOPPED;
    } else if (begins(format, "parse_playlist error")) {
        segment_faults |= CFFMPEG_PLAYLIST_MISSED;
    } else if (begins(format, "Skip ('%s')")) {
        if (strcmp(va_arg(arguments, const char *), "#EXT-X-DISCONTINUITY") == 0) segment_faults |= CFFMPEG_PLAYLIST_SPLICED;
    } else if (begins(format, "Media sequence changed unexpectedly")) {
        int64_t former = va_arg(arguments, int64_t), next = va_arg(arguments, int64_t);
        // A cache may give a playlist that is a little older than the last one.
        segment_faults |= next <= 1 && former > next + 2 ? CFFMPEG_PLAYLIST_RESTARTED : CFFMPEG_PLAYLIST_RENUMBERED;
    } else if (begins(format, "Stream ends prematurely")) {
        (void)va_arg(arguments, uint64_t);
        // A response without a length always ends so.
        if (va_arg(arguments, uint64_t) != UINT64_MAX) segment_faults |= CFFMPEG_SEGMENT_BROKEN;
    } else if (begins(format, "Will reconnect at")) {
        segment_faults &= ~CFFMPEG_SEGMENT_BROKEN;
    } else if (begins(format, "Failed to reconnect at")) {
        segment_faults |= CFFMPEG_SEGMENT_BROKEN;
    } else if (is_dash && source != NULL && (begins(format, "Setting default whitelist") || begins(format, "request: "))) {
        // The source is the connection. It then tries again after 0, 1 and 3 s.
        const char *options[][2] = {{"reconnect", "1"}, {"reconnect_on_network_error", "1"},
                                    {"reconnect_on_http_error", "4xx,5xx"}, {"reconnect_delay_max", "3"}};
        for (int index = 0; index < 4; index++) {
            functions.av_opt_set(source, options[index][0], options[index][1], AV_OPT_SEARCH_CHILDREN);
        }
    }
}

void cffmpeg_watch_segments(const AVFormatContext *input) { segmented_input = input; }

int cffmpeg_take_segment_faults(int wanted) {
    int faults = segment_faults & wanted;
    segment_faults &= ~wanted;
    return faults;
}

void cffmpeg_add_segment_faults(int faults) { segment_faults |= faults; }

int cffmpeg_take_chunk_state(void) {
    int state = chunk_state;
    chunk_state = 0;
    return state;
}

struct cffmpeg_peer cffmpeg_take_peer(void) {
    struct cffmpeg_peer peer = last_peer;
    last_peer.host[0] = 0;
    return peer;
}

bool cffmpeg_keep_alive(const struct cffmpeg_peer *peer, int seconds) {
    DIR *folder = peer->host[0] == 0 ? NULL : opendir("/proc/self/fd");
    if (folder == NULL) return false;
    bool is_found = false;
    for (struct dirent *entry; (entry = readdir(folder)) != NULL;) {
        int descriptor = atoi(entry->d_name), one = 1;
        struct sockaddr_storage address;
        socklen_t size = sizeof address;
        struct cffmpeg_peer other;
        if (getpeername(descriptor, (struct sockaddr *)&address, &size) != 0 ||
            getnameinfo((struct sockaddr *)&address, size, other.host, sizeof other.host, other.port, sizeof other.port,
                        NI_NUMERICHOST | NI_NUMERICSERV) != 0 ||
            strcmp(other.host, peer->host) != 0 || strcmp(other.port, peer->port) != 0) {
            continue;
        }
        is_found |= setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, &one, sizeof one) == 0 &&
                    setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, &one, sizeof one) == 0 &&
                    setsockopt(descriptor, IPPROTO_TCP, TCP_KEEPCNT, &seconds, sizeof seconds) == 0 &&
                    setsockopt(descriptor, SOL_SOCKET, SO_KEEPALIVE, &one, sizeof one) == 0;
    }
    closedir(folder);
    return is_found;
}

static void remember_log(void *source, int level, const char *format, va_list arguments) {
    if (segmented_input != NULL) {
        va_list copy;
        va_copy(copy, arguments);
        note_segments(source, format, copy);
        va_end(copy);
    }
    if (level == AV_LOG_VERBOSE && strcmp(format, "Successfully connected to %s port %s\n") == 0) {
        snprintf(last_peer.host, sizeof last_peer.host, "%s", va_arg(arguments, const char *));
        snprintf(last_peer.port, sizeof last_peer.port, "%s", va_arg(arguments, const char *));
    }
    if (level == AV_LOG_TRACE && begins(format, "Chunked encoding data size")) {
        chunk_state = va_arg(arguments, uint64_t) == 0 ? CFFMPEG_LAST_CHUNK : CFFMPEG_MORE_CHUNKS;
    }
    // The RTP demuxer reports loss in no other way. The number is a difference of 16-bit sequence numbers.
    if (level == AV_LOG_WARNING && strcmp(format, "RTP: missed %d packets\n") == 0) {
        lost_count += (uint16_t)va_arg(arguments, int);
    }
    if (level > AV_LOG_ERROR) return;
    char line[sizeof log_line];
    int length = vsnprintf(line, sizeof line, format, arguments);
    if (length <= 0) return;
    length = (int)strcspn(line, "\r\n");
    // A lone line end, or the bare continuation of a line, says nothing.
    if (length < 3) return;
    // RTMP logs this after the line that has the cause.
    if (log_line[0] != 0 && strstr(line, "Cannot open connection ") == line) return;
    memcpy(log_line, line, (size_t)length);
    log_line[length] = 0;
}

void cffmpeg_take_log(char *text, size_t capacity) {
    if (capacity == 0) return;
    snprintf(text, capacity, "%s", log_line);
    log_line[0] = 0;
}

long cffmpeg_take_lost_count(void) {
    long count = lost_count;
    lost_count = 0;
    return count;
}

static int start_formats(void) {
    functions.av_log_set_callback(remember_log);
    functions.avformat_network_init();
    return 0;
}

static int start_devices(void) {
    register_devices();
    return 0;
}

#define SYMBOL(name) {#name, &functions.name},
#define FILTER_SYMBOL(name) {#name, &filter_functions.name},
static const struct cloader_symbol avutil_symbols[] = {CFFMPEG_AVUTIL(SYMBOL) {0}};
static const struct cloader_symbol avcodec_symbols[] = {CFFMPEG_AVCODEC(SYMBOL) {0}};
static const struct cloader_symbol avformat_symbols[] = {CFFMPEG_AVFORMAT(SYMBOL) {0}};
static const struct cloader_symbol avfilter_symbols[] = {CFFMPEG_AVFILTER(FILTER_SYMBOL) {0}};
static const struct cloader_symbol avdevice_symbols[] = {{"avdevice_register_all", &register_devices}, {0}};

#define LIBRARY(name, major, starter) \
    static struct cloader_library name = { \
        .soname = SONAME(#name, major), .symbols = name##_symbols, .subject = "FFmpeg's " SONAME(#name, major), \
        .package = "Debian's ffmpeg package", .is_global = 1, .start = starter}
LIBRARY(avutil, LIBAVUTIL_VERSION_MAJOR, NULL);
LIBRARY(avcodec, LIBAVCODEC_VERSION_MAJOR, NULL);
LIBRARY(avformat, LIBAVFORMAT_VERSION_MAJOR, start_formats);
LIBRARY(avfilter, LIBAVFILTER_VERSION_MAJOR, NULL);
LIBRARY(avdevice, LIBAVDEVICE_VERSION_MAJOR, start_devices);

/// Each major version of FFmpeg since 4 has raised libavutil's by one.
enum { FIRST_AVUTIL_MAJOR = 56, LAST_AVUTIL_MAJOR = 76, AVUTIL_MAJOR_OFFSET = 52 };

/// Replaces `message` if this system has only another major version of FFmpeg.
static void describe_other_version(char *message, size_t capacity) {
    if (strstr(message, avutil.soname) == NULL || strstr(message, strerror(ENOENT)) == NULL) return;
    for (int major = LAST_AVUTIL_MAJOR; major >= FIRST_AVUTIL_MAJOR; major--) {
        char soname[32];
        snprintf(soname, sizeof soname, "libavutil.so.%d", major);
        void *handle = major == LIBAVUTIL_VERSION_MAJOR ? NULL : dlopen(soname, RTLD_LAZY | RTLD_LOCAL);
        if (handle == NULL) continue;
        dlclose(handle);
        snprintf(message, capacity,
                 "this program was built for FFmpeg %d (%s), and this system has FFmpeg %d (%s); "
                 "use Freshet's portable archive, or build Freshet here",
                 LIBAVUTIL_VERSION_MAJOR - AVUTIL_MAJOR_OFFSET, avutil.soname, major - AVUTIL_MAJOR_OFFSET, soname);
        return;
    }
}

const struct cffmpeg_functions *cffmpeg_load(char *message, size_t capacity) {
    if (cloader_load(&avutil, message, capacity) != 0) {
        if (capacity > 0) describe_other_version(message, capacity);
        return NULL;
    }
    int is_loaded = cloader_load(&avcodec, message, capacity) == 0 && cloader_load(&avformat, message, capacity) == 0;
    return is_loaded ? &functions : NULL;
}

const struct cffmpeg_filter_functions *cffmpeg_load_filters(char *message, size_t capacity) {
    return cloader_load(&avfilter, message, capacity) == 0 ? &filter_functions : NULL;
}

const char *cffmpeg_authorities(void) { return cloader_authorities(); }

int cffmpeg_load_devices(void) { return cloader_load(&avdevice, NULL, 0); }

void *cffmpeg_clone_packet(void *packet) { return functions.av_packet_clone(packet); }

void cffmpeg_release_packet(void *packet) {
    AVPacket *owned = packet;
    functions.av_packet_free(&owned);
}

AVIOContext *cffmpeg_alloc_output(uint8_t *buffer, int size, void *opaque,
                                  int (*write)(void *, const uint8_t *, int),
                                  int64_t (*seek)(void *, int64_t, int)) {
    __typeof__(((AVIOContext *)NULL)->write_packet) callback = (__typeof__(callback))write;
    return functions.avio_alloc_context(buffer, size, 1, opaque, NULL, callback, seek);
}

#if LIBAVCODEC_VERSION_INT >= AV_VERSION_INT(60, 31, 100)
#define SIDE_DATA(stream) ((stream)->codecpar->coded_side_data)
#define SIDE_DATA_COUNT(stream) ((stream)->codecpar->nb_coded_side_data)
#else
#define SIDE_DATA(stream) ((stream)->side_data)
#define SIDE_DATA_COUNT(stream) ((stream)->nb_side_data)
#endif

const AVPacketSideData *cffmpeg_stream_side_data(const AVStream *stream, int *count) {
    *count = SIDE_DATA_COUNT(stream);
    return SIDE_DATA(stream);
}

int cffmpeg_add_stream_side_data(AVStream *stream, enum AVPacketSideDataType type, const uint8_t *data,
                                 size_t size) {
    int count = SIDE_DATA_COUNT(stream);
    for (int index = 0; index < count; index++) {
        if (SIDE_DATA(stream)[index].type == type) return 0;
    }
    AVPacketSideData *list = functions.av_malloc((size_t)(count + 1) * sizeof *list);
    uint8_t *copy = functions.av_mallocz(size + AV_INPUT_BUFFER_PADDING_SIZE);
    if (list == NULL || copy == NULL) {
        functions.av_free(list);
        functions.av_free(copy);
        return AVERROR(ENOMEM);
    }
    if (count > 0) memcpy(list, SIDE_DATA(stream), (size_t)count * sizeof *list);
    if (size > 0) memcpy(copy, data, size);
    list[count] = (AVPacketSideData){.data = copy, .size = size, .type = type};
    functions.av_free(SIDE_DATA(stream));
    SIDE_DATA(stream) = list;
    SIDE_DATA_COUNT(stream) = count + 1;
    return 0;
}

void cffmpeg_remove_packet_side_data(AVPacket *packet, enum AVPacketSideDataType type) {
    for (int index = packet->side_data_elems - 1; index >= 0; index--) {
        if (packet->side_data[index].type != type) continue;
        functions.av_free(packet->side_data[index].data);
        packet->side_data[index] = packet->side_data[--packet->side_data_elems];
    }
}

// The event descriptor lets a plain poll() end at once; FFmpeg itself asks the callback every 100 ms.
static atomic_int is_interrupt_requested;
static atomic_int interrupt_descriptor = -1;

int cffmpeg_make_event(void) { return eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK); }

static int shared_interrupt_descriptor(void) {
    int descriptor = atomic_load(&interrupt_descriptor);
    if (descriptor >= 0) return descriptor;
    int made = cffmpeg_make_event();
    int expected = -1;
    if (atomic_compare_exchange_strong(&interrupt_descriptor, &expected, made)) return made;
    close(made);
    return expected;
}

void cffmpeg_request_interrupt(void) {
    atomic_store(&is_interrupt_requested, 1);
    int descriptor = atomic_load(&interrupt_descriptor);
    if (descriptor >= 0) {
        int saved = errno;
        uint64_t one = 1;
        ssize_t ignored = write(descriptor, &one, sizeof one);
        (void)ignored;
        errno = saved;
    }
}

void cffmpeg_clear_interrupt(void) {
    uint64_t count;
    ssize_t ignored = read(shared_interrupt_descriptor(), &count, sizeof count);
    (void)ignored;
    atomic_store(&is_interrupt_requested, 0);
}

static _Thread_local void *thread_owner;
static _Thread_local const int *thread_request;
static _Thread_local int thread_descriptor = -1;

void cffmpeg_set_thread_interrupt(void *owner, const int *is_requested, int descriptor) {
    thread_owner = owner;
    thread_request = is_requested;
    thread_descriptor = descriptor;
}

void *cffmpeg_interrupt_owner(void) { return thread_owner; }

void cffmpeg_request_thread_interrupt(int *is_requested, int descriptor) {
    __atomic_store_n(is_requested, 1, __ATOMIC_SEQ_CST);
    eventfd_write(descriptor, 1);
}

int cffmpeg_is_interrupted(void) {
    return atomic_load(&is_interrupt_requested) ||
        (thread_request != NULL && __atomic_load_n(thread_request, __ATOMIC_SEQ_CST));
}

int cffmpeg_wait_writable(int descriptor, int milliseconds) {
    struct pollfd waiting[3] = {
        {.fd = descriptor, .events = POLLOUT},
        {.fd = shared_interrupt_descriptor(), .events = POLLIN},
        {.fd = thread_descriptor, .events = POLLIN},
    };
    for (;;) {
        int is_interrupted = cffmpeg_is_interrupted();
        int count = poll(waiting, is_interrupted ? 1 : 3, is_interrupted ? milliseconds : -1);
        if (count < 0 && errno == EINTR) continue;
        if (count > 0 && waiting[0].revents == 0) continue;
        return count > 0;
    }
}

int cffmpeg_wait_readable(int descriptor, int milliseconds) {
    struct pollfd waiting[3] = {
        {.fd = descriptor, .events = POLLIN},
        {.fd = shared_interrupt_descriptor(), .events = POLLIN},
        {.fd = thread_descriptor, .events = POLLIN},
    };
    for (;;) {
        if (cffmpeg_is_interrupted()) return -1;
        int count = poll(waiting, 3, milliseconds);
        if (count < 0 && errno == EINTR) continue;
        if (count == 0) return 0;
        if (waiting[1].revents != 0 || waiting[2].revents != 0) continue;
        return 1;
    }
}

void cffmpeg_release_zero_pages(AVFormatContext *context) {
    uintptr_t size = (uintptr_t)sysconf(_SC_PAGESIZE), start = (uintptr_t)context->priv_data;
    uintptr_t end = start + malloc_usable_size(context->priv_data);
    for (uintptr_t page = (start + size - 1) / size * size; page + size <= end; page += size) {
        char *bytes = (char *)page;
        if (bytes[0] == 0 && memcmp(bytes, bytes + 1, size - 1) == 0) madvise(bytes, size, MADV_DONTNEED);
    }
}

void cffmpeg_release_free_pages(void) { malloc_trim(0); }
