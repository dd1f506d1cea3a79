// Preloaded into a program, this runs the program's main function in a fork for each request. Loading FFmpeg's two hundred
// libraries takes several times as long as its work on a test's clip, and a fork has them loaded.
//
// The server writes one byte to standard output when it is ready, and one after each run: 0 if that has succeeded. A request
// on standard input is a list of strings, each with a zero byte at its end: the count of arguments, the files for standard
// output and standard error, and the arguments. The server ends with its input.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

typedef int main_function(int, char **, char **);
typedef int start_function(main_function *, int, char **, void *, void *, void *, void *);

static main_function *program_main;

static char *read_word(FILE *requests) {
    char *word = NULL;
    size_t capacity = 0;
    if (getdelim(&word, &capacity, 0, requests) < 0) _exit(0);
    return word;
}

static void redirect(int descriptor, const char *path, int flags) {
    int opened = open(path, flags, 0600);
    if (opened < 0 || dup2(opened, descriptor) < 0) _exit(1);
    close(opened);
}

static int serve(int own_count, char **own_arguments, char **environment) {
    (void)own_count;
    // A stream of its own leaves nothing in the buffer of the program's standard input.
    FILE *requests = fdopen(dup(STDIN_FILENO), "r");
    char has_failed = 0;
    while (requests && write(STDOUT_FILENO, &has_failed, 1) == 1) {
        char *count_word = read_word(requests);
        char *output = read_word(requests);
        char *errors = read_word(requests);
        int count = atoi(count_word) + 1;
        char **arguments = calloc((size_t)count + 1, sizeof *arguments);
        arguments[0] = own_arguments[0];
        for (int index = 1; index < count; index++) arguments[index] = read_word(requests);
        pid_t child = fork();
        if (child == 0) {
            redirect(STDIN_FILENO, "/dev/null", O_RDONLY);
            redirect(STDOUT_FILENO, output, O_WRONLY | O_CREAT | O_TRUNC);
            redirect(STDERR_FILENO, errors, O_WRONLY | O_CREAT | O_TRUNC);
            return program_main(count, arguments, environment);
        }
        int status = 0;
        has_failed = child < 0 || waitpid(child, &status, 0) != child || status != 0;
        for (int index = 1; index < count; index++) free(arguments[index]);
        free(arguments);
        free(errors);
        free(output);
        free(count_word);
    }
    return 1;
}

int __libc_start_main(main_function *main, int count, char **arguments, void *init, void *fini, void *loader_fini, void *stack) {
    program_main = main;
    start_function *start = (start_function *)dlsym(RTLD_NEXT, "__libc_start_main");
    return start(serve, count, arguments, init, fini, loader_fini, stack);
}
