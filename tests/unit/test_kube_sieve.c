/* What is kept of the API server's lists and watches. */
#include "kube/api/sieve.h"
#include "kube_fixture.h"

#define PATHS "metadata.name metadata.annotations.mha4rdb.io/ metadata.labels.a.b/c spec.ports data"

static json_t *taken;
static long long weight;

static void take(void *context, json_t *value)
{
    json_t *object = object_at(value, "object") ?: value;

    (void)context;
    if (object_at(object, SIEVE_WEIGHT))
        weight = object_number(object, SIEVE_WEIGHT);
    json_object_del(object, SIEVE_WEIGHT);
    json_object_del(object_at(value, "metadata"), SIEVE_WEIGHT);
    json_array_append(taken, value);
}

/* With single quotes, and in pieces of one byte. */
static bool gives(const char *text, const char *wanted)
{
    struct sieve sieve = {.paths = PATHS, .take_item = take, .take_document = take};
    json_auto_t *expected = wanted ? parse(wanted) : NULL;
    json_auto_t *all = taken = json_array();
    bool read = true;

    for (; read && *text; text++)
        read = sieve_feed(&sieve, *text == '\'' ? "\"" : text, 1);
    CU_ASSERT(sieve.value.room <= 2 * SIEVE_FIELD_MAX);
    sieve_reset(&sieve);
    return wanted ? read && json_equal(all, expected) : !read;
}

static void test_lists_and_events(void)
{
    CU_ASSERT(
        gives("{'kind':'List','items':[{'metadata':{'name':'a','uid':'}'}},\n {'data' : {'k':[1,{}]} }],"
              "'metadata':{'continue':'','resourceVersion':'7'}}\n",
              "[{'metadata':{'name':'a'}}, {'data':{'k':[1,{}]}},"
              " {'metadata':{'continue':'','resourceVersion':'7'}}]"));
    CU_ASSERT(gives("{'items':null}{'items':[]}", "[{}, {}]"));
    CU_ASSERT(gives("{'type':'ERROR','object':{'metadata':{},'message':'old','code':410}}\n{'type':'ADD",
                    "[{'type':'ERROR','object':{'metadata':{},'message':'old','code':410}}]"));
    CU_ASSERT(gives("{'object':{'metadata':{'annotations':{'mha4rdb':'x','mha4rdb.io/a':'1','b':'2'},"
                    "'labels':{'a.b/c':'3','a.b/cd':'4'}},'spec':{'port':1,'ports':null},'items':[{}]}}",
                    "[{'object':{'metadata':{'annotations':{'mha4rdb.io/a':'1'},'labels':{'a.b/c':'3'}},"
                    "'spec':{}}}]"));
    CU_ASSERT(gives("{'object':{'x\\'':'\\'},\\\\','data':'a\\'},\\\\','spec':3}}",
                    "[{'object':{'data':'a\\'},\\\\'}}]"));
    CU_ASSERT(weight > 0 && weight < 1000);
    CU_ASSERT(gives("<html>", NULL) && gives("{}}", NULL) && gives("{{", NULL) &&
              gives("{'items':['a']}", NULL));
}

static bool is_too_heavy(const char *before, const char *repeated, unsigned count, const char *after)
{
    struct text text = {0};

    text_add(&text, "{'object':{%s", before);
    for (unsigned i = 0; i < count; i++)
        text_add(&text, "%s", repeated);
    text_add(&text, "%s,'metadata':{'name':'a'}}}", after);
    CU_ASSERT(gives(text.data, "[{'object':{'metadata':{'name':'a'}}}]"));
    text_free(&text);
    return weight > SIEVE_OBJECT_MAX;
}

static void test_large_objects(void)
{
    CU_ASSERT(!is_too_heavy("'status':'", "x", 3000000, "'"));
    CU_ASSERT(!is_too_heavy("'data", "a", 3000, "':1"));
    CU_ASSERT(is_too_heavy("'data':'", "x", 3000000, "'"));
    CU_ASSERT(is_too_heavy("'data':[", "{},", 3000, "{}]"));
    CU_ASSERT(is_too_heavy("'data':'[", "{},", 3000, "{}]'"));
    CU_ASSERT(is_too_heavy("'data':{'", "\\u0000", 1, "':1}"));
    CU_ASSERT(is_too_heavy("'metadata':{'annotations':{", "'mha4rdb.io/a':'',", 30000, "'b':''}}"));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("kube: the sieve", NULL, NULL);
    CU_ADD_TEST(suite, test_lists_and_events);
    CU_ADD_TEST(suite, test_large_objects);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
