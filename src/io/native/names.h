// Turns the number of a file into its name and its open folder.
#ifndef NAMES_H
#define NAMES_H

#include "load.h"
#include "request.h"

/** `hash`: of its URI, for contents. */
typedef struct { uint64_t key; int fd; uint32_t hash; } Folder;

/** The folders that one lane holds: no lane shares them, so any lane may close its own after an error. `at_once`: see Files. */
typedef struct { const Load *load; Int lane; Folder *held, *last; bool at_once; } Folders;

const Base *base_of(const Folders *f, const Part *p, Int number);
/** Writes the name, and sets `folder` and the hashes of the request. Returns 0, 1 if it had to open the folder, or a failure. */
int64_t locate(Folders *f, const Part *p, Request *r, char *name);
/** Only sets the hashes of a file, and opens nothing. False if its name is too long. */
bool name_ahead(const Folders *f, const Part *p, Request *r);
/** Adds the other name of a rename: `tag`, the entry and `item`. `is_back`: it comes first. */
void name_rename(const char *tag, const Request *r, Int item, bool is_back, char *name);
/** Closes the folder of the last request, or all. */
void close_folders(Folders *f, bool all);

#endif
