// Extended attributes of files, which Swift's Glibc module lacks.
#include <sys/xattr.h>
