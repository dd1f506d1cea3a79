// Loads a shared library on first use, so that the program starts quickly, and also where the library is missing.
#pragma once

#include <stddef.h>

/// A function of a library, and the function pointer that gets its address.
struct cloader_symbol {
    const char *name;
    void *pointer;
};

/// A library. It is never unloaded.
struct cloader_library {
    const char *soname;
    /// If not NULL, the name under which other distributions install the same ABI. It is tried second.
    const char *other_soname;
    /// Ends with an entry without a name.
    const struct cloader_symbol *symbols;
    /// For the message "SUBJECT cannot be loaded (REASON); install PACKAGE". Without them it is the reason alone.
    const char *subject;
    const char *package;
    /// Libraries that are loaded later may use its symbols.
    int is_global;
    /// If not NULL, is called when the symbols are set, before any other thread uses them. Returns 0 for success.
    int (*start)(void);
    /// Set by cloader_load.
    _Atomic int is_loaded;
};

/// The system's PEM file of certificate authorities, where Debian's libraries in the portable archive would not find it;
/// NULL on Debian and its derivatives.
const char *cloader_authorities(void);

/// Loads `library` unless it is loaded; any thread may call this. Returns 0, or -1 with the reason in `message`, which
/// may be NULL if `capacity` is 0. After a failure the next call tries again.
int cloader_load(struct cloader_library *library, char *message, size_t capacity);
