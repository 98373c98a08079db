using System.Globalization;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>A value in one of SQLite's five storage classes. Numbers are not boxed.</summary>
internal readonly struct SqlValue
{
    private const string DateTimeFormat = "yyyy-MM-dd HH:mm:ss.FFFFFFF", DateTimeOffsetFormat = DateTimeFormat + "zzz";
    private const string DecimalFormat = "0.0###########################";

    private readonly long? _integer;
    private readonly double? _real;
    private readonly string? _text;
    private readonly byte[]? _blob;

    private SqlValue(long integer) => _integer = integer;

    private SqlValue(double real) => _real = real;

    private SqlValue(string text) => _text = text;

    private SqlValue(byte[] blob) => _blob = blob;

    /// <summary>Converts the common types of value to the forms that Microsoft.Data.Sqlite documents for them.</summary>
    /// <returns>Null if the value is left to Microsoft.Data.Sqlite, which converts or rejects it.</returns>
    public static SqlValue? TryConvert(object? value) => value switch
    {
        string text => new SqlValue(text),
        long number => new SqlValue(number),
        int number => new SqlValue(number),
        null or DBNull => default(SqlValue),
        Enum member when member.GetTypeCode() == TypeCode.Int32 => new SqlValue(Convert.ToInt64(member, CultureInfo.InvariantCulture)),
        bool flag => new SqlValue(flag ? 1 : 0),
        double number when !double.IsNaN(number) => new SqlValue(number),

        // The runtime also lets an sbyte[] pass as a byte[].
        byte[] bytes when bytes.GetType() == typeof(byte[]) => new SqlValue(bytes),
        Guid id => new SqlValue(id.ToString().ToUpperInvariant()),
        DateTime time => new SqlValue(time.ToString(DateTimeFormat, CultureInfo.InvariantCulture)),
        DateTimeOffset time => new SqlValue(time.ToString(DateTimeOffsetFormat, CultureInfo.InvariantCulture)),
        decimal number => new SqlValue(number.ToString(DecimalFormat, CultureInfo.InvariantCulture)),
        _ => null,
    };

    /// <returns>SQLite's result code.</returns>
    public int Bind(sqlite3_stmt statement, int index) => this switch
    {
        { _integer: { } integer } => raw.sqlite3_bind_int64(statement, index, integer),
        { _real: { } real } => raw.sqlite3_bind_double(statement, index, real),
        { _text: { } text } => raw.sqlite3_bind_text(statement, index, text),
        { _blob: { } blob } => raw.sqlite3_bind_blob(statement, index, blob),
        _ => raw.sqlite3_bind_null(statement, index),
    };

    /// <summary>Returns null, a long, a double, a string or a byte array.</summary>
    public object? ToObject() => (object?)_integer ?? (object?)_real ?? (object?)_text ?? _blob;
}
