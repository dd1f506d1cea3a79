// FFmpeg's libraries, loaded when first needed.
//
// A program that links libavformat starts with 135 shared libraries and 27 MB; most roles of the program
// never touch it. So nothing is linked: the headers give the types, and this table gives the functions,
// looked up by name in the very library version that the headers are of.
// FFmpeg 5.1 to 8 is supported.
#ifndef CFFMPEG_H
#define CFFMPEG_H

#include <libavcodec/avcodec.h>
#include <libavcodec/bsf.h>
#include <libavdevice/avdevice.h>
#include <libavfilter/avfilter.h>
#include <libavfilter/buffersink.h>
#include <libavfilter/buffersrc.h>
#include <libavformat/avformat.h>
#include <libavutil/avutil.h>
#include <libavutil/channel_layout.h>
#include <libavutil/dict.h>
#include <libavutil/display.h>
#include <libavutil/log.h>
#include <libavutil/opt.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "csrt.h"
#include "csrt_log.h"

#if LIBAVFORMAT_VERSION_INT < AV_VERSION_INT(59, 27, 100)
#error "Freshet needs FFmpeg 5.1 or later"
#endif

#define CFFMPEG_AVUTIL(F) \
    F(av_channel_layout_copy) \
    F(av_channel_layout_default) \
    F(av_channel_layout_describe) \
    F(av_dict_copy) \
    F(av_dict_free) \
    F(av_dict_get) \
    F(av_dict_set) \
    F(av_frame_alloc) \
    F(av_frame_free) \
    F(av_frame_get_buffer) \
    F(av_frame_make_writable) \
    F(av_frame_ref) \
    F(av_frame_unref) \
    F(av_free) \
    F(av_log_set_callback) \
    F(av_malloc) \
    F(av_mallocz) \
    F(av_opt_get) \
    F(av_opt_set) \
    F(av_rescale_q) \
    F(av_samples_set_silence) \
    F(av_strerror)

#define CFFMPEG_AVCODEC(F) \
    F(av_bsf_free) \
    F(av_bsf_init) \
    F(av_bsf_list_parse_str) \
    F(av_bsf_receive_packet) \
    F(av_bsf_send_packet) \
    F(av_get_audio_frame_duration2) \
    F(av_new_packet) \
    F(av_packet_alloc) \
    F(av_packet_clone) \
    F(av_packet_copy_props) \
    F(av_packet_free) \
    F(av_packet_free_side_data) \
    F(av_packet_get_side_data) \
    F(av_packet_move_ref) \
    F(av_packet_new_side_data) \
    F(av_packet_ref) \
    F(av_packet_rescale_ts) \
    F(av_packet_unref) \
    F(av_parser_close) \
    F(av_parser_init) \
    F(av_parser_parse2) \
    F(avcodec_alloc_context3) \
    F(avcodec_decode_subtitle2) \
    F(avcodec_encode_subtitle) \
    F(avcodec_find_decoder) \
    F(avcodec_find_encoder_by_name) \
    F(avcodec_free_context) \
    F(avcodec_get_name) \
    F(avcodec_get_type) \
    F(avcodec_open2) \
    F(avcodec_parameters_alloc) \
    F(avcodec_parameters_copy) \
    F(avcodec_parameters_free) \
    F(avcodec_parameters_from_context) \
    F(avcodec_parameters_to_context) \
    F(avcodec_receive_frame) \
    F(avcodec_receive_packet) \
    F(avcodec_send_frame) \
    F(avcodec_send_packet) \
    F(avsubtitle_free)

#define CFFMPEG_AVFORMAT(F) \
    F(av_find_input_format) \
    F(av_guess_format) \
    F(av_interleaved_write_frame) \
    F(av_probe_input_format3) \
    F(av_read_frame) \
    F(av_seek_frame) \
    F(av_write_frame) \
    F(av_write_trailer) \
    F(avformat_alloc_context) \
    F(avformat_alloc_output_context2) \
    F(avformat_close_input) \
    F(avformat_find_stream_info) \
    F(avformat_free_context) \
    F(avformat_match_stream_specifier) \
    F(avformat_network_init) \
    F(avformat_new_stream) \
    F(avformat_open_input) \
    F(avformat_query_codec) \
    F(avformat_write_header) \
    F(avio_alloc_context) \
    F(avio_closep) \
    F(avio_context_free) \
    F(avio_find_protocol_name) \
    F(avio_flush) \
    F(avio_open2) \
    F(avio_r8) \
    F(avio_read_partial) \
    F(avio_seek) \
    F(avio_size) \
    F(avio_write)

#define CFFMPEG_AVFILTER(F) \
    F(av_buffersink_get_frame) \
    F(av_buffersink_get_time_base) \
    F(av_buffersrc_add_frame) \
    F(avfilter_graph_alloc) \
    F(avfilter_graph_config) \
    F(avfilter_graph_free) \
    F(avfilter_graph_parse2) \
    F(avfilter_inout_free)

#define CFFMPEG_FIELD(name) __typeof__(name) *_Nonnull name;

/// The functions of libavutil, libavcodec and libavformat that are used here, under their own names.
struct cffmpeg_functions {
    CFFMPEG_AVUTIL(CFFMPEG_FIELD)
    CFFMPEG_AVCODEC(CFFMPEG_FIELD)
    CFFMPEG_AVFORMAT(CFFMPEG_FIELD)
};

/// The table, loading the libraries at the first call. NULL when one is missing or too old: `message` then
/// says which. May be called from any thread.
const struct cffmpeg_functions *_Nullable cffmpeg_load(char *_Nonnull message, size_t capacity);

/// The functions of libavfilter that are used here.
struct cffmpeg_filter_functions {
    CFFMPEG_AVFILTER(CFFMPEG_FIELD)
};

/// The same as `cffmpeg_load` for libavfilter, which only transcoding needs.
const struct cffmpeg_filter_functions *_Nullable cffmpeg_load_filters(char *_Nonnull message, size_t capacity);

/// The file of certificate authorities that FFmpeg must be given; NULL where it finds the system's.
const char *_Nullable cffmpeg_authorities(void);

/// Loads libavdevice too (capture devices) and registers what it has. 0, or -1 when it is missing.
int cffmpeg_load_devices(void);

/// The last error line that FFmpeg logged on this thread since the last call, without its line end; "" for
/// none.
void cffmpeg_take_log(char *_Nonnull text, size_t capacity);

/// How many RTP packets FFmpeg has found missing on this thread since the last call.
long cffmpeg_take_lost_count(void);

/// An HLS or DASH demuxer has left out a segment, has got only a part of one, or has given up a playlist.
static const int CFFMPEG_SEGMENT_MISSED = 1, CFFMPEG_SEGMENT_BROKEN = 2, CFFMPEG_SEGMENTS_STOPPED = 4;
/// The HLS demuxer has begun without one of the playlists that the first one names.
static const int CFFMPEG_PLAYLIST_MISSED = 8;
/// An HLS playlist has a discontinuity, has lower sequence numbers than before, or counts from the beginning again.
static const int CFFMPEG_PLAYLIST_SPLICED = 16, CFFMPEG_PLAYLIST_RENUMBERED = 32, CFFMPEG_PLAYLIST_RESTARTED = 64;

/// This thread reads from `input` until the next call. If that is HLS or DASH, its faults are noted. The DASH demuxer lets
/// nobody open its segments or give them options, so a request is told here to be repeated when it fails.
void cffmpeg_watch_segments(const AVFormatContext *_Nullable input);

/// Those of the `wanted` faults that this thread has met since the last call.
int cffmpeg_take_segment_faults(int wanted);
void cffmpeg_add_segment_faults(int faults);

static const int CFFMPEG_MORE_CHUNKS = 1, CFFMPEG_LAST_CHUNK = 2;

/// The kind of the latest chunk of an HTTP response that this thread has read since the last call, or 0. FFmpeg ends a
/// response that lacks its last chunk like a complete one.
int cffmpeg_take_chunk_state(void);

/// The numeric address and the port of a TCP server.
struct cffmpeg_peer {
    char host[100], port[20];
};

/// The server that FFmpeg has last connected to on this thread since the last call; empty if there is none.
struct cffmpeg_peer cffmpeg_take_peer(void);

/// Makes this process's connections to `peer` fail when that has not answered TCP's keepalive for `seconds`. FFmpeg has
/// no option for it, and does not tell its sockets. Returns false if there is no such connection.
bool cffmpeg_keep_alive(const struct cffmpeg_peer *_Nonnull peer, int seconds);

/// Ends every blocking call of this process that waits in FFmpeg or in `cffmpeg_wait_readable`.
/// Async-signal-safe.
void cffmpeg_request_interrupt(void);
/// Takes the request back, so that inputs can be opened again.
void cffmpeg_clear_interrupt(void);
/// Makes `descriptor`, an event descriptor, interrupt this thread alone once it is signalled and `*is_requested` is set.
/// `owner` is for `cffmpeg_interrupt_owner`. NULL and -1 undo it.
void cffmpeg_set_thread_interrupt(void *_Nullable owner, const int *_Nullable is_requested, int descriptor);
void *_Nullable cffmpeg_interrupt_owner(void);
/// Requests such an interrupt, from any thread.
void cffmpeg_request_thread_interrupt(int *_Nonnull is_requested, int descriptor);
/// Not 0 when an interrupt was requested, for the process or for this thread.
int cffmpeg_is_interrupted(void);

/// Waits until `descriptor` can be read: 1, 0 after `milliseconds` (-1: no limit), or -1 when interrupted.
int cffmpeg_wait_readable(int descriptor, int milliseconds);

/// Frees an AVPacket; of the shape that whoever holds one for us can call. Only after `cffmpeg_load`.
void cffmpeg_release_packet(void *_Nonnull packet);

/// A second AVPacket with the same content, or NULL when there is no memory; of the same use.
void *_Nullable cffmpeg_clone_packet(void *_Nonnull packet);

/// Waits until `descriptor` can be written: 1. Once interrupted, no longer than `milliseconds`: then 0.
int cffmpeg_wait_writable(int descriptor, int milliseconds);

/// A new event descriptor (eventfd) that never blocks, or -1.
int cffmpeg_make_event(void);

// What differs between FFmpeg 5.1 and 8. Only after `cffmpeg_load`.

/// A context that writes through `write`, whose buffer is `const` only since FFmpeg 7.
AVIOContext *_Nullable cffmpeg_alloc_output(
    uint8_t *_Nullable buffer, int size, void *_Nonnull opaque,
    int (*_Nonnull write)(void *_Nullable, const uint8_t *_Nullable, int),
    int64_t (*_Nonnull seek)(void *_Nullable, int64_t, int));

/// The side data of `stream` and their number. FFmpeg 6.1 moved them into the codec parameters.
const AVPacketSideData *_Nullable cffmpeg_stream_side_data(const AVStream *_Nonnull stream, int *_Nonnull count);

/// Gives `stream` a copy of `data`, unless it has side data of that type: 0, or an error code.
int cffmpeg_add_stream_side_data(
    AVStream *_Nonnull stream, enum AVPacketSideDataType type, const uint8_t *_Nullable data, size_t size);

/// Removes the side data of `type` from `packet`.
void cffmpeg_remove_packet_side_data(AVPacket *_Nonnull packet, enum AVPacketSideDataType type);

/// Gives the system those pages of a demuxer's state that hold only zeros, as they still do afterwards. The FLV demuxer
/// of FFmpeg 5.1 clears 2 MB that it uses only for damaged input.
void cffmpeg_release_zero_pages(AVFormatContext *_Nonnull context);

/// Gives the system the free pages of the heap.
void cffmpeg_release_free_pages(void);

/// Not 0 for an interlaced picture. FFmpeg 6.1 made that a flag.
static inline int cffmpeg_is_interlaced(const AVFrame *_Nonnull frame) {
#ifdef AV_FRAME_FLAG_INTERLACED
    return frame->flags & AV_FRAME_FLAG_INTERLACED;
#else
    return frame->interlaced_frame;
#endif
}

enum { CFFMPEG_MATROSKA_KEEPS_ROTATION = LIBAVFORMAT_VERSION_INT >= AV_VERSION_INT(60, 16, 100) };

/// Error codes that are macros in FFmpeg.
enum {
    CFFMPEG_EOF = AVERROR_EOF,
    CFFMPEG_EXIT = AVERROR_EXIT,
    CFFMPEG_INVALID_DATA = AVERROR_INVALIDDATA,
    CFFMPEG_IO_ERROR = AVERROR(EIO),
    CFFMPEG_AGAIN = AVERROR(EAGAIN),
    CFFMPEG_NO_MEMORY = AVERROR(ENOMEM),
    CFFMPEG_PROTOCOL_NOT_FOUND = AVERROR_PROTOCOL_NOT_FOUND,
    CFFMPEG_PATCH_WELCOME = AVERROR_PATCHWELCOME,
};

#endif
