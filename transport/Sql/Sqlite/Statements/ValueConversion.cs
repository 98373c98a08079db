using System.Collections.Concurrent;
using System.Data.Common;
using System.Globalization;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>
/// Converts between .NET values and SQLite's with <c>SELECT @value</c> on an empty in-memory connection. Microsoft.Data.Sqlite exposes its conversions in no
/// other way, and rows must be stored exactly as on plain SQLite. Disposing of an instance returns it to a pool.
/// </summary>
internal sealed class ValueConversion : IDisposable
{
    private static readonly ConcurrentQueue<ValueConversion> Pool = new();

    private readonly SqliteConnection _connection = new("Data Source=:memory:");
    private readonly Dictionary<int, SqliteCommand> _selects = [];

    private ValueConversion() => _connection.Open();

    public static ValueConversion Rent() => Pool.TryDequeue(out ValueConversion? idle) ? idle : new ValueConversion();

    /// <summary>Returns the value that SQLite would receive for a parameter: null, a long, a double, a string or a byte array.</summary>
    public static object? ToStored(SqliteParameter parameter) =>
        HasDefaultForm(parameter) && SqlValue.TryConvert(parameter.Value) is { } stored ? stored.ToObject() : Convert(parameter);

    /// <summary>Returns a reader whose only row has the stored values, or the number 1 if there are none. Dispose of it before the next call.</summary>
    public DbDataReader Read(object?[] values)
    {
        SqliteCommand select = Select(Math.Max(values.Length, 1));
        for (int i = 0; i < select.Parameters.Count; i++) select.Parameters[i].Value = values.Length == 0 ? 1L : values[i] ?? DBNull.Value;
        return select.ExecuteReader();
    }

    public void Dispose() => Pool.Enqueue(this);

    /// <summary>Returns false if the value is not set, or if the parameter's size or type could change how it is stored.</summary>
    private static bool HasDefaultForm(SqliteParameter parameter) => parameter.Value switch
    {
        null => false,
        DBNull or long or int or bool or double or Enum => true,
        string text => parameter.Size >= text.Length,
        byte[] bytes => parameter.Size >= bytes.Length,
        _ => parameter is { SqliteType: SqliteType.Text, Size: 0 },
    };

    private static object? Convert(SqliteParameter source)
    {
        using ValueConversion conversion = Rent();
        SqliteCommand select = conversion.Select(columns: 1);
        SqliteParameter own = select.Parameters[0];
        var copy = new SqliteParameter(own.ParameterName, source.Value) { SqliteType = source.SqliteType };

        // Without an explicit size, Size is 0 for types other than strings and byte arrays.
        if (source.Size != 0 || source.Value is string or byte[]) copy.Size = source.Size;
        select.Parameters[0] = copy;
        try
        {
            return select.ExecuteScalar() is not DBNull and var stored ? stored : null;
        }
        finally
        {
            select.Parameters[0] = own;
        }
    }

    private SqliteCommand Select(int columns)
    {
        if (_selects.TryGetValue(columns, out SqliteCommand? select)) return select;
        string[] names = [.. Enumerable.Range(0, columns).Select(static i => string.Create(CultureInfo.InvariantCulture, $"@v{i}"))];
        select = new SqliteCommand($"SELECT {string.Join(", ", names)}", _connection);
        foreach (string name in names) select.Parameters.Add(new SqliteParameter(name, DBNull.Value));
        return _selects[columns] = select;
    }
}
