/* library.c - memory, text and the serial port. */
#include "guest.h"
#include "layout.h"

void copy(void *to, const void *from, u32 count) { __asm__ volatile("rep movsb" : "+D"(to), "+S"(from), "+c"(count)::"memory"); }
void fill(void *to, u8 byte, u32 count) { __asm__ volatile("rep stosb" : "+D"(to), "+c"(count) : "a"(byte) : "memory"); }

bool equal(const void *left, const void *right, u32 count) {
    for (u32 i = 0; i < count; i++)
        if (((const u8 *)left)[i] != ((const u8 *)right)[i]) return false;
    return true;
}

void *allocate(u32 count) {
    static u32 next = HEAP_ADDRESS;
    u32 start = next;
    next += (count + 4095) & ~4095;
    return (void *)start;
}

bool skip(const char **text, const char *prefix) {
    const char *rest = *text;
    while (*prefix)
        if (*rest++ != *prefix++) return false;
    *text = rest;
    return true;
}

u64 parse_number(const char **text, u64 fallback) {
    const char *start = *text;
    u64 number = 0;
    while (**text >= '0' && **text <= '9') number = number * 10 + (*(*text)++ - '0');
    return *text == start ? fallback : number;
}

char *append(char *end, const char *text, u32 number) {
    while (*text) *end++ = *text++;
    if (number > 9) end = append(end, "", number / 10);
    *end++ = '0' + number % 10;
    return end;
}

void print(const char *text) {
    while (*text) OUT(u8, 0x3f8, *text++);
}

void print_number(const char *before, u32 number, const char *after) {
    char digits[11];
    *append(digits, "", number) = 0;
    print(before), print(digits), print(after);
}

void fail(const char *reason) {
    print("ERROR "), print(reason), print("\n");
    for (;;) __asm__ volatile("hlt");
}
