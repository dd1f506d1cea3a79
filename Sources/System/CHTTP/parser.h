#pragma once

#include <cloader.h>

/// llhttp or http-parser.
extern struct cloader_library chttp_parser_library;
