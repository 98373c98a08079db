using System.Globalization;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>A value in one of SQLite's five storage classes. Numbers are not boxed.</summary>
internal readonly struct StoredValue
{
    private const string DateTimeFormat = "yyyy-MM-dd HH:mm:ss.FFFFFFF", DateTimeOffsetFormat = DateTimeFormat + "zzz";
    private const string DecimalFormat = "0.0###########################";

    private readonly long? _integer;
    private readonly double? _real;
    private readonly string? _text;
    private readonly byte[]? _blob;

    private StoredValue(long integer) => _integer = integer;

    private StoredValue(double real) => _real = real;

    private StoredValue(string text) => _text = text;

    private StoredValue(byte[] blob) => _blob = blob;

    /// <summary>Converts the common types of value to the forms that Microsoft.Data.Sqlite documents for them.</summary>
    /// <returns>Null if the value is left to Microsoft.Data.Sqlite, which converts or rejects it.</returns>
    public static StoredValue? TryConvert(object? value) => value switch
    {
        string text => new StoredValue(text),
        long number => new StoredValue(number),
        int number => new StoredValue(number),
        null or DBNull => default(StoredValue),
        Enum member when member.GetTypeCode() == TypeCode.Int32 => new StoredValue(Convert.ToInt64(member, CultureInfo.InvariantCulture)),
        bool flag => new StoredValue(flag ? 1 : 0),
        double number when !double.IsNaN(number) => new StoredValue(number),

        // The runtime also lets an sbyte[] pass as a byte[].
        byte[] bytes when bytes.GetType() == typeof(byte[]) => new StoredValue(bytes),
        Guid id => new StoredValue(id.ToString().ToUpperInvariant()),
        DateTime time => new StoredValue(time.ToString(DateTimeFormat, CultureInfo.InvariantCulture)),
        DateTimeOffset time => new StoredValue(time.ToString(DateTimeOffsetFormat, CultureInfo.InvariantCulture)),
        decimal number => new StoredValue(number.ToString(DecimalFormat, CultureInfo.InvariantCulture)),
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
