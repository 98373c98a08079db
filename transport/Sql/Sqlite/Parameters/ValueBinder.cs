using System.Globalization;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Binds the common types of value, in the forms that Microsoft.Data.Sqlite documents for them.</summary>
internal static class ValueBinder
{
    private const string DateTimeFormat = "yyyy-MM-dd HH:mm:ss.FFFFFFF", DateTimeOffsetFormat = DateTimeFormat + "zzz";
    private const string DecimalFormat = "0.0###########################";

    /// <summary>Returns the text that <see cref="TryBind"/> would store for a value other than a string, or null if it would not store text.</summary>
    public static string? TryFormat(object? value) => value switch
    {
        Guid id => Format(id),
        DateTime time => time.ToString(DateTimeFormat, CultureInfo.InvariantCulture),
        DateTimeOffset time => time.ToString(DateTimeOffsetFormat, CultureInfo.InvariantCulture),
        decimal number => number.ToString(DecimalFormat, CultureInfo.InvariantCulture),
        _ => null,
    };

    /// <returns>SQLite's result code, or null if the value is left to Microsoft.Data.Sqlite, which converts or rejects it.</returns>
    public static int? TryBind(sqlite3_stmt statement, int index, object? value) => value switch
    {
        string text => raw.sqlite3_bind_text(statement, index, text),
        long number => raw.sqlite3_bind_int64(statement, index, number),
        int number => raw.sqlite3_bind_int64(statement, index, number),
        null or DBNull => raw.sqlite3_bind_null(statement, index),
        Enum member when member.GetTypeCode() == TypeCode.Int32 =>
            raw.sqlite3_bind_int64(statement, index, Convert.ToInt64(member, CultureInfo.InvariantCulture)),
        bool flag => raw.sqlite3_bind_int64(statement, index, flag ? 1 : 0),
        double number when !double.IsNaN(number) => raw.sqlite3_bind_double(statement, index, number),

        // The runtime also lets an sbyte[] pass as a byte[].
        byte[] bytes when bytes.GetType() == typeof(byte[]) => raw.sqlite3_bind_blob(statement, index, bytes),
        Guid id => raw.sqlite3_bind_text(statement, index, Format(id)),
        DateTime time => BindFormatted(statement, index, time, DateTimeFormat),
        DateTimeOffset time => BindFormatted(statement, index, time, DateTimeOffsetFormat),
        decimal number => BindFormatted(statement, index, number, DecimalFormat),
        _ => null,
    };

    private static string Format(Guid id) => id.ToString().ToUpperInvariant();

    private static int? BindFormatted<T>(sqlite3_stmt statement, int index, T value, string format)
        where T : IUtf8SpanFormattable
    {
        Span<byte> text = stackalloc byte[64];
        return value.TryFormat(text, out int length, format, CultureInfo.InvariantCulture) ? raw.sqlite3_bind_text(statement, index, text[..length]) : null;
    }
}
