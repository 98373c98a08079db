using System.Data;
using System.Data.Common;
using Microsoft.Data.Sqlite;
using static DEngine.Sqlite.Tests.Provider.ProviderCluster;

namespace DEngine.Sqlite.Tests.Provider;

public sealed class BufferedReaderTests
{
    private const string Schema = """
        CREATE TABLE t (a INT, b VARCHAR(9), c DOUBLE, d BLOB, e DECIMAL(9, 2), f);
        INSERT INTO t (f) VALUES (NULL), (0), (-1), (300), (5000000000), (1.5), (2460000.25), (''), ('x'), ('12'), ('1.25'), ('2031-02-03 04:05:06+02:00'),
            ('1.04:05:06'), ('6F9619FF-8B86-D011-B42D-00C04FC964FF'), ('é' || char(0) || '😀'), (x''), (x'000102030405060708090a0b0c0d0e0f');
        """;

    private static readonly Func<DbDataReader, int, object?>[] Getters =
    [
        (r, i) => r.GetName(i), (r, i) => r.GetOrdinal(r.GetName(i).ToUpperInvariant()), (r, i) => r.GetDataTypeName(i), (r, i) => r.GetFieldType(i),
        (r, i) => r.IsDBNull(i), (r, i) => r.GetValue(i), (r, i) => r.GetBoolean(i), (r, i) => r.GetByte(i), (r, i) => r.GetChar(i), (r, i) => r.GetInt16(i),
        (r, i) => r.GetInt32(i), (r, i) => r.GetInt64(i), (r, i) => r.GetFloat(i), (r, i) => r.GetDouble(i), (r, i) => r.GetDecimal(i),
        (r, i) => r.GetString(i), (r, i) => r.GetGuid(i), (r, i) => r.GetDateTime(i), (r, i) => r.GetBytes(i, 0, null, 0, 0),
        (r, i) => r.GetBytes(i, 1, new byte[4], 0, 4), (r, i) => r.GetChars(i, 0, new char[4], 0, 4), (r, i) => r.GetTextReader(i).ReadToEnd(),
        (r, i) => r.GetStream(i).Length, Get<object>, Get<int>, Get<int?>, Get<long?>, Get<uint>, Get<ulong>, Get<bool>, Get<double?>, Get<string>, Get<byte[]>,
        Get<DayOfWeek>, Get<DateTimeOffset>, Get<DateOnly>, Get<TimeOnly>, Get<TimeSpan>, Get<DBNull>, Get<Uri>,
    ];

    /// <summary>SQLite may change a value's type when it converts it, so each getter has its own execution.</summary>
    [Fact]
    public async Task Rows_in_a_transaction_convert_and_fail_exactly_as_in_Microsoft_Data_Sqlite()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        using SqliteConnection plain = OpenPlain(Schema);
        DEngineConnection db = cluster.Open();
        foreach ((int number, Func<DbDataReader, int, object?> getter) in Getters.Index())
        {
            using DEngineTransaction transaction = db.BeginTransaction();
            Assert.Equal(ReadAll(plain, number, getter), ReadAll(db, number, getter));
        }
    }

    [Fact]
    public async Task A_data_table_loads_returned_rows()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        using DEngineCommand insert = cluster.Open().CreateCommand();
        insert.CommandText = "INSERT INTO t (a, b) VALUES (1, 'x'), (2, NULL) RETURNING a, b";
        using var table = new DataTable();
        table.Load(insert.ExecuteReader());
        Assert.Equal([1L, "x", 2L, DBNull.Value], table.Select().SelectMany(row => row.ItemArray));
    }

    private static object? Get<T>(DbDataReader reader, int ordinal) => reader.GetFieldValue<T>(ordinal);

    private static List<string> ReadAll(DbConnection connection, int number, Func<DbDataReader, int, object?> getter)
    {
        using DbCommand select = connection.CreateCommand();
        select.CommandText = "SELECT * FROM t ORDER BY rowid";
        using DbDataReader reader = select.ExecuteReader();
        List<string> outcomes = [];
        for (int row = 0; reader.Read(); row++)
        {
            for (int column = 0; column < reader.FieldCount; column++)
            {
                object? value = null;
                Exception? error = Record.Exception(() => value = getter(reader, column));
                outcomes.Add($"getter {number}, row {row}, column {column}: {error?.GetType().Name ?? Format(value)}");
            }
        }

        return outcomes;
    }
}
