#include "db/mysql/names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uchar.h>

/* A user's name can have an @, a host's cannot. `quotes`: so many stand on either side of each part. */
static struct account_name split_account(const char *text, size_t quotes)
{
    const char *at = strrchr(text, '@') ?: strchr(text, '\0'), *host = at + (*at == '@');
    size_t user = (size_t)(at - text);
    struct account_name account = {0};

    if (user >= 2 * quotes)
        snprintf(account.user, sizeof account.user, "%.*s", (int)(user - 2 * quotes), text + quotes);
    if (strlen(host) >= 2 * quotes)
        snprintf(account.host, sizeof account.host, "%.*s", (int)(strlen(host) - 2 * quotes), host + quotes);
    return account;
}

struct account_name names_read_grantee(const char *grantee)
{
    return split_account(grantee, 1);
}

struct account_name names_read_definer(const char *definer)
{
    return split_account(definer, 0);
}

const char *names_print_account(char out[SPRINTF_BYTES],
                                void (*add)(struct text *, enum quoting, const char *),
                                struct account_name account)
{
    char part[QUOTE_BYTES];

    text_print(out, "%s", quote_print(part, add, QUOTE_MYSQL_ACCOUNT, account.user));
    if (account.host[0])
        text_append(out, SPRINTF_BYTES, "@%s", quote_print(part, add, QUOTE_MYSQL_ACCOUNT, account.host));
    return out;
}

/* The letters that a file's name has as "@" and two characters: the first chooses the row, the second the column.
 * This is what MariaDB's CONVERT(... USING filename) gives. MySQL has the same codes, and no such function. */
static const char columns[] = "0123456789@ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
static const char16_t letters['z' + 1][sizeof columns] = {
    ['0'] = u"-----------------ÀÁÂÃÄÅÆÇÈÉÊËÌÍÎÏÐÑÒÓ------àáâãäåæçèéêëìíîïðñòó",
    ['1'] = u"-----------------ÔÕÖ-ØÙÚÛÜÝÞŸĀĂĄĆĈĊČĎ------ôõößøùúûüýþÿāăąćĉċčď",
    ['2'] = u"-----------------ĐĒĔĖĘĚĜĞĠĢĤĦĨĪĬĮ-ĲĴĶ------đēĕėęěĝğġģĥħĩīĭįıĳĵķ",
    ['3'] = u"------------------ĹĻĽĿŁŃŅŇ-ŊŌŎŐŒŔŖŘŚŜ------ĸĺļľŀłńņňŉŋōŏőœŕŗřśŝ",
    ['4'] = u"-----------------ŞŠŢŤŦŨŪŬŮŰŲŴŶŹŻŽ----------şšţťŧũūŭůűųŵŷźżžſ",
    ['5'] = u"-------------------------------------------------------------ΐ",
    ['6'] = u"-----------------ΆΈΉΊ-Α-ΓΔΕΖΗ-Ι-ΛΜΝΞΟ------άέήίΰαβγδεζηθικλμνξο",
    ['7'] = u"------------------Ρ--ΤΥ-ΧΨΩΪΫΌΎΏ-ΒΘϒϓ------πρςστυφχψωϊϋόύώ-ϐϑ",
    ['8'] = u"-----------------ϔΦΠ--ϚϜϞϠϢϤϦϨϪϬϮΚ-Σ--------ϕϖϗϙϛϝϟϡϣϥϧϩϫϭϯϰϱϲϳ",
    ['9'] = u"----------------------ϽϾϿ------------------ϵ϶ϸϻϼ",
    ['@'] = u"-----------ⒶⒷⒸⒹⒺⒻⒼⒽⒾⒿⓀⓁⓂⓃⓄⓅⓆⓇⓈⓉⓊⓋⓌⓍⓎⓏⓐⓑⓒⓓⓔⓕⓖⓗⓘⓙⓚⓛⓜⓝⓞⓟⓠⓡⓢⓣⓤⓥⓦⓧⓨⓩ",
    ['A'] = u"----------Ａ",
    ['B'] = u"----------Ｂ",
    ['C'] = u"----------Ｃ",
    ['D'] = u"----------Ｄ",
    ['E'] = u"----------Ｅ",
    ['F'] = u"----------Ｆ",
    ['G'] = u"АФЈѸҦӍӴ-ՄⅠＧ---------------------------ƳǞȈȰ------ḀḨṐṸṠẾỦἈἪ-Ὤᾈᾬ",
    ['H'] = u"БХЉѺҨ-ӶԱՅⅡＨ--------------------------ƂƵǠȊȲ--Ɲ---ḂḪṒṺ-ỀỨἉἫ-Ὥᾉᾭ",
    ['I'] = u"ВЦЊѼҪӐӸԲՆⅢＩ--------------------------ƄƸǢȌ-------ḄḬṔṼ-ỂỪἊἬ-Ὦᾊᾮ",
    ['J'] = u"ГЧЋѾҬӒ-ԳՇⅣＪ--------------------------Ƈ-ǤȎ--Ɠ-Ʈ--ḆḮṖṾ-ỄỬἋἭ-Ὧᾋᾯ",
    ['K'] = u"ДШЌҀҮӔ-ԴՈⅤＫ--------------------------Ƌ-ǦȐ---Ɵ---ḈḰṘẀ-ỆỮἌἮ-ᾺᾌᾸ",
    ['L'] = u"ЕЩЍ-ҰӖ-ԵՉⅥＬ----------------------------ǨȒ----Ʊ--ḊḲṚẂẠỈỰἍἯὙΆᾍᾹ",
    ['M'] = u"ЖЪЎҊҲӘ-ԶՊⅦＭ--------------------------Ƒ-ǪȔ--Ɣ-Ʋ--ḌḴṜẄẢỊỲἎἸ-Ὲᾎ",
    ['N'] = u"ЗЫЏҌҴӚ-ԷՋⅧＮ--------------------------ǶƼǬȖ-------ḎḶṞẆẤỌỴἏἹὛΈᾏᾼῨ",
    ['O'] = u"ИЬѠҎҶӜ-ԸՌⅨＯ--------------------------ƘǄǮȘȺ------ḐḸ-ẈẦỎỶἘἺ-Ὴᾘ-Ῡ",
    ['P'] = u"ЙЭѢҐҸӞԀԹՍⅩＰ--------------------------ȽǇ-ȚȻ------ḒḺṢẊẨỐỸἙἻὝΉᾙ",
    ['Q'] = u"КЮѤҒҺӠԂԺՎⅪＱ---------------------------ǊǱȜȾƁ-----ḔḼṤẌẪỒ-ἚἼ-Ὶᾚ",
    ['R'] = u"ЛЯѦҔҼӢԄԻՏⅫＲ--------------------------ȠǍǴȞ-ƆƗ----ḖḾṦẎẬỔ-ἛἽὟΊᾛ",
    ['S'] = u"МЀѨҖҾӤԆԼՐⅬＳ--------------------------ƠǏǸ---Ɩ----ḘṀṨẐẮỖ-ἜἾ-Ὸᾜ-Ῥ",
    ['T'] = u"НЁѪҘӀӦԈԽՑⅭＴ--------------------------ƢǑǺȢ-Ɖ--Ʒ--ḚṂṪẒẰỘ-ἝἿ-Όᾝῌ",
    ['U'] = u"ОЂѬҚӁӨԊԾՒⅮＵ--------------------------ƤǓǼȤ-Ɗ-----ḜṄṬẔẲỚ--Ὀ-Ὺᾞ",
    ['V'] = u"ПЃѮҜӃӪԌԿՓⅯＶ--------------------------ƧǕǾȦ---ƦɁ--ḞṆṮ-ẴỜ--Ὁ-Ύᾟ",
    ['W'] = u"РЄѰҞӅӬԎՀՔ-Ｗ---------------------------ǗȀȨ-Ə-----ḠṈṰ-ẶỞ--ὊὨῺᾨ",
    ['X'] = u"СЅѲҠӇӮ-ՁՕ-Ｘ---------------------------ǙȂȪ-------ḢṊṲ-ẸỠ--ὋὩΏᾩ",
    ['Y'] = u"ТІѴҢӉӰ-Ղ--Ｙ--------------------------ƬǛȄȬ-ƐƜƩ---ḤṌṴ-ẺỢ-ἨὌὪ-ᾪῘῼ",
    ['Z'] = u"УЇѶҤӋӲ-Ճ--Ｚ--------------------------ƯƎȆȮ-------ḦṎṶ-ẼỤ-ἩὍὫ-ᾫῙ",
    ['a'] = u"----------ａ",
    ['b'] = u"----------ｂ",
    ['c'] = u"----------ｃ",
    ['d'] = u"----------ｄ",
    ['e'] = u"----------ｅ",
    ['f'] = u"----------ｆ",
    ['g'] = u"афјѹҧӎӵ-մⅰｇ--------------------------ƀƴǟȉȱ-ɝɱʅʙʭḁḩṑṹẛếủἀἢ-ὤᾀᾤῒ",
    ['h'] = u"бхљѻҩ-ӷայⅱｈ--------------------------ƃƶǡȋȳ-ɞɲʆʚʮḃḫṓṻ-ềứἁἣ-ὥᾁᾥΐῶ",
    ['i'] = u"вцњѽҫӑӹբնⅲｉ--------------------------ƅƹǣȍȴ-ɟɳʇʛʯḅḭṕṽ-ểừἂἤ-ὦᾂᾦ-ῷ",
    ['j'] = u"гчћѿҭӓ-գշⅳｊ--------------------------ƈƺǥȏȵ-ɠɴʈʜ-ḇḯṗṿ-ễửἃἥ-ὧᾃᾧ",
    ['k'] = u"дшќҁүӕ-դոⅴｋ--------------------------ƌƻǧȑȶ-ɡɵʉʝ-ḉḱṙẁ-ệữἄἦὐὰᾄᾰῖ",
    ['l'] = u"ещѝ-ұӗ-եչⅵｌ--------------------------ƍ-ǩȓȷ-ɢɶʊʞ-ḋḳṛẃạỉựἅἧὑάᾅᾱῗ",
    ['m'] = u"жъўҋҳә-զպⅶｍ--------------------------ƒƾǫȕȸ-ɣɷʋʟ-ḍḵṝẅảịỳἆἰὒὲᾆᾲ",
    ['n'] = u"зыџҍҵӛ-էջⅷｎ--------------------------ƕƽǭȗȹɐɤɸʌʠ-ḏḷṟẇấọỵἇἱὓέᾇᾳῠ",
    ['o'] = u"иьѡҏҷӝ-ըռⅸｏ--------------------------ƙǆǯș-ɑɥɹʍʡ-ḑḹṡẉầỏỷἐἲὔὴᾐᾴῡ",
    ['p'] = u"йэѣґҹӟԁթսⅹｐ--------------------------ƚǉǰțȼɒɦɺʎʢ-ḓḻṣẋẩốỹἑἳὕήᾑ-ῢ",
    ['q'] = u"кюѥғһӡԃժվⅺｑ--------------------------ƛǌǳȝ-ɓɧɻʏʣ-ḕḽṥẍẫồ-ἒἴὖὶᾒᾶΰ",
    ['r'] = u"ляѧҕҽӣԅիտⅻｒ--------------------------ƞǎǵȟȿɔɨɼʐʤ-ḗḿṧẏậổ-ἓἵὗίᾓᾷῤ",
    ['s'] = u"мѐѩҗҿӥԇլրⅼｓ--------------------------ơǐǹȡɀɕɩɽʑʥ-ḙṁṩẑắỗ-ἔἶ-ὸᾔῂῥ",
    ['t'] = u"нёѫҙ-ӧԉխցⅽｔ--------------------------ƣǒǻȣ-ɖɪɾʒʦ-ḛṃṫẓằộ-ἕἷ-όᾕῃῦ",
    ['u'] = u"ођѭқӂөԋծւⅾｕ--------------------------ƥǔǽȥ-ɗɫɿʓʧ-ḝṅṭẕẳớ--ὀ-ὺᾖῄῧ",
    ['v'] = u"пѓѯҝӄӫԍկփⅿｖ--------------------------ƨǖǿȧ-ɘɬʀʔʨ-ḟṇṯẖẵờ--ὁ-ύᾗ",
    ['w'] = u"рєѱҟӆӭԏհք-ｗ--------------------------ƪǘȁȩ-əɭʁʕʩ-ḡṉṱẗặở--ὂὠὼᾠῆ",
    ['x'] = u"сѕѳҡӈӯ-ձօ-ｘ--------------------------ƫǚȃȫ-ɚɮʂʖʪ-ḣṋṳẘẹỡ--ὃὡώᾡῇῲ",
    ['y'] = u"тіѵңӊӱ-ղ--ｙ--------------------------ƭǜȅȭ-ɛɯʃʗʫ-ḥṍṵẙẻợ-ἠὄὢ-ᾢῐῳ",
    ['z'] = u"уїѷҥӌӳ-ճ--ｚ--------------------------ưǝȇȯ-ɜɰʄʘʬ-ḧṏṷẚẽụ-ἡὅὣ-ᾣῑ",
};

/* `code` follows the @. 0: it is no letter's. */
static unsigned find_letter(const char *code)
{
    const char *column = code[0] && strchr(columns, code[0]) && code[1] ? strchr(columns, code[1]) : NULL;
    unsigned point = column ? letters[(unsigned char)code[0]][column - columns] : 0;

    return point == '-' ? 0 : point;
}

static char *put_utf8(char *out, unsigned point)
{
    if (point >= 0x800)
        *out++ = (char)(0xe0 | point >> 12);
    if (point >= 0x80)
        *out++ = (char)(point >= 0x800 ? 0x80 | (point >> 6 & 0x3f) : 0xc0 | point >> 6);
    *out++ = (char)(point >= 0x80 ? 0x80 | (point & 0x3f) : point);
    return out;
}

bool names_decode_innodb(char *name)
{
    char *out = name;
    bool whole = true;

    while (*name) {
        unsigned point = 0;

        if (*name == '@' && strspn(name + 1, "0123456789abcdef") >= 4)
            point = (unsigned)strtoul((char[5]){name[1], name[2], name[3], name[4]}, NULL, 16);
        if (point) {
            out = put_utf8(out, point);
            name += 5;
        } else if (*name == '@' && (point = find_letter(name + 1))) {
            out = put_utf8(out, point);
            name += 3;
        } else if (text_after(name, "@@@")) { /* follows a name that Windows reserves, such as con */
            name += 3;
        } else {
            whole = whole && *name != '@';
            *out++ = *name++;
        }
    }
    *out = '\0';
    return whole;
}
