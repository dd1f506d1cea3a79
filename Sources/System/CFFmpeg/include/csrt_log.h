// The log of the libsrt that FFmpeg has loaded.
#ifndef CSRT_LOG_H
#define CSRT_LOG_H

/// libsrt's SRT_LOG_HANDLER_FN. It is called on libsrt's threads.
typedef void (*csrt_log_handler)(
    void *_Nullable opaque, int level, const char *_Nullable file, int line, const char *_Nullable area,
    const char *_Nullable message);

/// Sends libsrt's log to `handler` instead of standard error. Only after `cffmpeg_load`. Does nothing when FFmpeg was
/// built without libsrt.
void csrt_set_log_handler(csrt_log_handler _Nonnull handler);

/// The timer slack of the calling thread, in nanoseconds (PR_GET_TIMERSLACK).
long csrt_timer_slack(void);

#endif
