// CRCs by carry-less multiplication (PCLMULQDQ), and CRC-32C of short runs by its own instruction (SSE4.2).
//
// A CRC is the message, read as a polynomial over GF(2), modulo the generator P. So sixteen bytes A at the front of a message may
// be replaced by A * x^n mod P, added to the sixteen bytes that stand n bits further on: "folding". Four such registers fold 512
// bits ahead side by side, which hides the multiplication's latency; in the end they fold into one, and that one is the message's
// equivalent in sixteen bytes, whose CRC is the answer.
//
// With VPCLMULQDQ and AVX-512, long runs are folded in sixteen such lanes, 2048 bits ahead.
//
// Bits are reflected: bit i of a loaded register is the coefficient of x^(127-i), so its low half L and its high half H make
// A = L * x^64 + H, and A * x^n = L * x^(n+64) + H * x^n. A product of two reflected 64-bit values, read as a reflected register,
// is one power of x too high; the constants are therefore x^(n+63) and x^(n-1), modulo P.
#include "internal.h"

#if defined(__x86_64__)

#include <cpuid.h>
#include <immintrin.h>
#include <string.h>

#define HARDWARE __attribute__((target("pclmul,sse4.2")))
#define WIDE_HARDWARE __attribute__((target("pclmul,sse4.2,avx512f,vpclmulqdq")))

typedef struct {
    // Low half: what multiplies L; high half: what multiplies H.
    uint64_t by_128[2], by_512[2], by_2048[2];
} folding_constants;

static folding_constants ieee, castagnoli;
static bool has_wide_registers;

// What makes the CRC-32 of sixteen bytes.
static struct {
    // Low half: what folds 96 bits ahead; high half: what folds 64 bits ahead.
    uint64_t folds[2];
    // x^64 / P and P, each reflected into 33 bits.
    uint64_t division[2];
} ieee_end;

// x^exponent modulo the polynomial, reflected into 64 bits: x^d is bit 63 - d.
static uint64_t power_of_x(uint32_t polynomial, int exponent) {
    uint32_t power = 0x80000000u;  // x^0 in 32 reflected bits
    for (int i = 0; i < exponent; i++) power = (power >> 1) ^ (power & 1 ? polynomial : 0);
    return (uint64_t)power << 32;
}

// The quotient of x^64 and the polynomial, reflected into 33 bits. It has a bit for each step of power_of_x that subtracts the polynomial.
static uint64_t reciprocal(uint32_t polynomial) {
    uint64_t quotient = 0;
    for (int bit = 0; bit <= 32; bit++) quotient |= (power_of_x(polynomial, 31 + bit) >> 32 & 1) << bit;
    return quotient;
}

static void fill(folding_constants *constants, uint32_t polynomial) {
    constants->by_128[0] = power_of_x(polynomial, 128 + 63);
    constants->by_128[1] = power_of_x(polynomial, 128 - 1);
    constants->by_512[0] = power_of_x(polynomial, 512 + 63);
    constants->by_512[1] = power_of_x(polynomial, 512 - 1);
    constants->by_2048[0] = power_of_x(polynomial, 2048 + 63);
    constants->by_2048[1] = power_of_x(polynomial, 2048 - 1);
}

// Whether the processor has AVX-512 and VPCLMULQDQ, and the system saves their registers (bits 1, 2 and 5 to 7 of XCR0).
__attribute__((target("xsave"))) static bool finds_wide_registers(void) {
    unsigned int eax, ebx, ecx, edx;
    if (!__get_cpuid(1, &eax, &ebx, &ecx, &edx) || !(ecx & bit_OSXSAVE) || (_xgetbv(0) & 0xe6) != 0xe6) return false;
    return __get_cpuid_count(7, 0, &eax, &ebx, &ecx, &edx) && (ebx & bit_AVX512F) && (ecx & bit_VPCLMULQDQ);
}

bool kingbus_x86_prepare(void) {
    unsigned int eax, ebx, ecx, edx;
    if (!__get_cpuid(1, &eax, &ebx, &ecx, &edx)) return false;
    if (!(ecx & bit_PCLMUL) || !(ecx & bit_SSE4_2)) return false;
    has_wide_registers = finds_wide_registers();
    fill(&ieee, KINGBUS_IEEE);
    fill(&castagnoli, KINGBUS_CASTAGNOLI);
    ieee_end.folds[0] = power_of_x(KINGBUS_IEEE, 96 - 1);
    ieee_end.folds[1] = power_of_x(KINGBUS_IEEE, 64 - 1);
    ieee_end.division[0] = reciprocal(KINGBUS_IEEE);
    ieee_end.division[1] = (uint64_t)KINGBUS_IEEE << 1 | 1;
    return true;
}

HARDWARE static inline __m128i load(const uint8_t *bytes) { return _mm_loadu_si128((const __m128i *)bytes); }

HARDWARE static inline __m128i fold(__m128i ahead, __m128i constants, __m128i onto) {
    __m128i low = _mm_clmulepi64_si128(ahead, constants, 0x00);
    __m128i high = _mm_clmulepi64_si128(ahead, constants, 0x11);
    return _mm_xor_si128(onto, _mm_xor_si128(low, high));
}

WIDE_HARDWARE static inline __m512i fold_wide(__m512i ahead, __m512i constants, __m512i onto) {
    __m512i low = _mm512_clmulepi64_epi128(ahead, constants, 0x00);
    __m512i high = _mm512_clmulepi64_epi128(ahead, constants, 0x11);
    return _mm512_ternarylogic_epi64(low, high, onto, 0x96);  // the exclusive or of all three
}

// Replaces `length` bytes, a multiple of 256 and not 0, by sixteen. `first` stands for the first sixteen of them.
WIDE_HARDWARE static __m128i fold_long(const folding_constants *constants, __m128i first, const uint8_t *bytes, size_t length) {
    const __m128i by_128 = load((const uint8_t *)constants->by_128);
    const __m512i by_512 = _mm512_broadcast_i32x4(load((const uint8_t *)constants->by_512));
    const __m512i by_2048 = _mm512_broadcast_i32x4(load((const uint8_t *)constants->by_2048));
    __m512i a = _mm512_inserti32x4(_mm512_loadu_si512(bytes), first, 0), b = _mm512_loadu_si512(bytes + 64);
    __m512i c = _mm512_loadu_si512(bytes + 128), d = _mm512_loadu_si512(bytes + 192);
    for (size_t done = 256; done < length; done += 256) {
        a = fold_wide(a, by_2048, _mm512_loadu_si512(bytes + done));
        b = fold_wide(b, by_2048, _mm512_loadu_si512(bytes + done + 64));
        c = fold_wide(c, by_2048, _mm512_loadu_si512(bytes + done + 128));
        d = fold_wide(d, by_2048, _mm512_loadu_si512(bytes + done + 192));
    }
    a = fold_wide(fold_wide(fold_wide(a, by_512, b), by_512, c), by_512, d);
    __m128i folded = fold(_mm512_castsi512_si128(a), by_128, _mm512_extracti32x4_epi32(a, 1));
    return fold(fold(folded, by_128, _mm512_extracti32x4_epi32(a, 2)), by_128, _mm512_extracti32x4_epi32(a, 3));
}

// Replaces the largest multiple of sixteen bytes in `length` (at least sixteen) by the sixteen bytes of the answer.
HARDWARE static inline __m128i fold_all(
    const folding_constants *constants, uint32_t state, const uint8_t *bytes, size_t length
) {
    const __m128i by_128 = load((const uint8_t *)constants->by_128);
    __m128i folded = _mm_xor_si128(load(bytes), _mm_cvtsi32_si128((int)state));
    size_t done = 16;
    if (length >= 2048 && has_wide_registers) {  // the processor takes a while to start their units
        done = length & ~(size_t)255;
        folded = fold_long(constants, folded, bytes, done);
    }
    bytes += done, length -= done;
    if (length >= 112) {  // four registers pay from 128 bytes on
        const __m128i by_512 = load((const uint8_t *)constants->by_512);
        __m128i a = folded, b = load(bytes), c = load(bytes + 16), d = load(bytes + 32);
        bytes += 48, length -= 48;
        for (; length >= 64; bytes += 64, length -= 64) {
            a = fold(a, by_512, load(bytes));
            b = fold(b, by_512, load(bytes + 16));
            c = fold(c, by_512, load(bytes + 32));
            d = fold(d, by_512, load(bytes + 48));
        }
        folded = fold(fold(fold(a, by_128, b), by_128, c), by_128, d);
    }
    for (; length >= 16; bytes += 16, length -= 16) folded = fold(folded, by_128, load(bytes));
    return folded;
}

// Folds the 1 to 15 bytes in front of `end` onto the sixteen that stand for all before them; there are sixteen bytes to read before `end`.
HARDWARE static inline __m128i fold_rest(const folding_constants *constants, __m128i folded, const uint8_t *end, size_t length) {
    // Places of bytes for a shuffle, which makes a zero of -1. Read from 16 + n on, they shift a register down by n bytes; from 16 - n on, up.
    static const int8_t places[48] = {-1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, 0,  1,  2,  3,  4,  5,  6,  7,
                                      8,  9,  10, 11, 12, 13, 14, 15, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1};
    const __m128i up = load((const uint8_t *)places + length), down = load((const uint8_t *)places + 16 + length);
    __m128i rest = _mm_and_si128(load(end - 16), _mm_cmpgt_epi8(up, _mm_set1_epi8(-1)));
    __m128i last = _mm_or_si128(_mm_shuffle_epi8(folded, down), rest);
    return fold(_mm_shuffle_epi8(folded, up), load((const uint8_t *)constants->by_128), last);
}

// The CRC-32 of sixteen bytes A: A * x^32 modulo P. Most events are short, so that tables would take as long for this as all the folding.
HARDWARE static inline uint32_t end_ieee(__m128i folded) {
    const __m128i folds = load((const uint8_t *)ieee_end.folds), division = load((const uint8_t *)ieee_end.division);
    // L * x^96 + H * x^32 is folded into 96 bits, and these into 64.
    __m128i wide = _mm_xor_si128(_mm_clmulepi64_si128(folded, folds, 0x00), _mm_slli_si128(_mm_srli_si128(folded, 8), 4));
    __m128i narrow = _mm_srli_si128(_mm_xor_si128(_mm_clmulepi64_si128(wide, folds, 0x10), wide), 8);
    // Barrett's reduction: the reciprocal gives the quotient, and the remainder is left when that multiple of P is subtracted.
    __m128i quotient = _mm_and_si128(_mm_clmulepi64_si128(narrow, division, 0x00), _mm_cvtsi32_si128(-1));
    return (uint32_t)_mm_extract_epi32(_mm_xor_si128(narrow, _mm_clmulepi64_si128(quotient, division, 0x10)), 1);
}

HARDWARE uint32_t kingbus_x86_ieee(uint32_t state, const uint8_t *bytes, size_t length) {
    if (length < 16) return kingbus_slice(&kingbus_ieee_tables, state, bytes, length);
    __m128i folded = fold_all(&ieee, state, bytes, length);
    if (length & 15) folded = fold_rest(&ieee, folded, bytes + length, length & 15);
    return end_ieee(folded);
}

HARDWARE uint32_t kingbus_x86_castagnoli(uint32_t state, const uint8_t *bytes, size_t length) {
    uint64_t word, wide = state;
    if (length >= 128) {
        __m128i folded = fold_all(&castagnoli, state, bytes, length);
        wide = _mm_crc32_u64(0, (uint64_t)_mm_extract_epi64(folded, 0));
        wide = _mm_crc32_u64(wide, (uint64_t)_mm_extract_epi64(folded, 1));
        bytes += length & ~(size_t)15, length &= 15;
    }
    for (; length >= 8; bytes += 8, length -= 8) {
        memcpy(&word, bytes, 8);
        wide = _mm_crc32_u64(wide, word);
    }
    state = (uint32_t)wide;
    for (; length > 0; bytes++, length--) state = _mm_crc32_u8(state, *bytes);
    return state;
}

#endif
