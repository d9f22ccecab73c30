#include "client/ctl/table.h"

#include <stdarg.h>
#include <string.h>

#include "common/base/text.h"
#include "common/status/node_site.h"

void table_start(struct table *table, unsigned columns, const char *const *headings)
{
    memset(table, 0, sizeof *table);
    table->columns = columns;
    table_add_row(table);
    for (unsigned i = 0; i < columns; i++)
        table_set(table, i, CTL_BOLD, "%s", headings[i]);
}

void table_add_row(struct table *table)
{
    table->rows++;
}

void table_set(struct table *table, unsigned column, enum ctl_colour colour, const char *format, ...)
{
    char *cell;
    va_list args;

    if (table->rows > TABLE_ROWS_MAX || column >= table->columns)
        return;
    cell = table->cells[table->rows - 1][column];
    va_start(args, format);
    vsnprintf(cell, TABLE_CELL_BYTES, format, args);
    va_end(args);
    text_make_printable(cell, '?');
    table->colours[table->rows - 1][column] = colour;
}

/* In characters of UTF-8. */
static size_t width_of(const char *cell)
{
    size_t width = 0;

    for (; *cell; cell++)
        width += ((unsigned char)*cell & 0xc0) != 0x80;
    return width;
}

void table_set_site(struct table *table, unsigned column, const Mha__StatusReply *status,
                    const Mha__NodeStatus *node)
{
    struct site site = node_site(status, node);

    if (status_has_sites(status))
        table_set(table, column, site.name[0] ? CTL_PLAIN : CTL_YELLOW, "%s%s",
                  site.name[0] ? site.name : "-", site.distant ? " (distant)" : "");
}

void table_print(const struct table *table, const struct ctl *ctl)
{
    unsigned rows = table->rows < TABLE_ROWS_MAX ? table->rows : TABLE_ROWS_MAX;
    size_t widths[TABLE_COLUMNS_MAX] = {0};

    for (unsigned row = 0; row < rows; row++) {
        for (unsigned column = 0; column < table->columns; column++) {
            size_t width = width_of(table->cells[row][column]);
            if (width > widths[column])
                widths[column] = width;
        }
    }
    for (unsigned row = 0; row < rows; row++) {
        for (unsigned column = 0; column < table->columns; column++) {
            const char *cell = table->cells[row][column];
            enum ctl_colour colour = table->colours[row][column];
            fprintf(ctl->out, "%s%s%s", ctl_colour_on(ctl, colour), cell, ctl_colour_off(ctl, colour));
            if (column + 1 < table->columns)
                fprintf(ctl->out, "%*s", (int)(widths[column] - width_of(cell)) + 2, "");
        }
        fputc('\n', ctl->out);
    }
}
