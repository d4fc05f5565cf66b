/*
 * For clang-tidy only (tests/analyze.sh): cmocka's assertions as the analyzer can follow them.
 *
 * A failed assertion leaves the test by longjmp(), which cmocka's declarations do not say.  The
 * analyzer would follow paths on which, for example, a pointer is NULL after assert_non_null().
 */
#ifndef TESTS_SUPPORT_ANALYZER_H
#define TESTS_SUPPORT_ANALYZER_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

_Noreturn void analyzer_stop(void);

#undef assert_true
#undef assert_false
#undef assert_null
#undef assert_non_null
#undef assert_int_equal
#undef fail
#undef skip

#define assert_true(condition)   ((condition) ? (void)0 : analyzer_stop())
#define assert_false(condition)  assert_true(!(condition))
#define assert_null(pointer)     assert_true((pointer) == NULL)
#define assert_non_null(pointer) assert_true((pointer) != NULL)
#define assert_int_equal(a, b)   assert_true((uintmax_t)(a) == (uintmax_t)(b))
#define fail()                   analyzer_stop()
#define skip()                   analyzer_stop()

#endif
