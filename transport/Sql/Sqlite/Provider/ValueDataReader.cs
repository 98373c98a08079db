using System.Collections;
using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using DEngine.RemoteSql;

namespace DEngine.Sqlite;

/// <summary>
/// Reads rows that SQLite has already returned. A value that is not stored as the requested type goes through a <see cref="ValueConversion"/>, so that it
/// is converted or rejected exactly as by Microsoft.Data.Sqlite.
/// </summary>
internal abstract class ValueDataReader(Action onClosed) : DbDataReader
{
    private const string NoRow = "No data exists for the row/column.";

    private bool _isClosed;

    public override int Depth => 0;

    public override int FieldCount => OpenColumns.Length;

    public override bool IsClosed => _isClosed;

    /// <summary>Gets the columns of the current result. It is empty if there is no such result.</summary>
    protected abstract ResultColumn[] CurrentColumns { get; }

    /// <summary>Gets the row that <see cref="DbDataReader.Read"/> has moved to, or null if there is none.</summary>
    protected abstract object?[]? CurrentRow { get; }

    /// <summary>Gets the row that determines the types of the columns. Before the first call of <see cref="DbDataReader.Read"/>, it is the first row.</summary>
    protected abstract object?[]? SampleRow { get; }

    private ResultColumn[] OpenColumns
    {
        get
        {
            VerifyOpen();
            return CurrentColumns;
        }
    }

    private ResultColumn[] Columns => OpenColumns is { Length: > 0 } columns ? columns : throw new InvalidOperationException(NoRow);

    public override object this[int ordinal] => GetValue(ordinal);

    public override object this[string name] => GetValue(GetOrdinal(name));

    public override void Close()
    {
        if (_isClosed) return;
        _isClosed = true;
        onClosed();
    }

    public override IEnumerator GetEnumerator() => new DbEnumerator(this);

    public override string GetName(int ordinal) => Columns[Checked(ordinal)].Name;

    public override int GetOrdinal(string name)
    {
        ResultColumn[] columns = Columns;
        for (int i = columns.Length - 1; i >= 0; i--)
        {
            if (columns[i].Name == name) return i;
        }

        string[] similar = [.. columns.Select(static column => column.Name).Where(other => other.Equals(name, StringComparison.OrdinalIgnoreCase)).Distinct()];
        return similar switch
        {
            [] => throw new ArgumentOutOfRangeException(nameof(name), name, "The result has no such column."),
            [var only] => GetOrdinal(only),
            _ => throw new InvalidOperationException($"The name {name} matches the columns {string.Join(" and ", similar)}. Write it in the column's case."),
        };
    }

    public override string GetDataTypeName(int ordinal) => Columns[Checked(ordinal)].DeclaredType?.Split('(')[0] ?? Peek(ordinal) switch
    {
        long => "INTEGER",
        double => "REAL",
        string => "TEXT",
        _ => "BLOB",
    };

    /// <summary>For NULL, the type is that of the column's affinity. Microsoft.Data.Sqlite treats the affinity NUMERIC as text.</summary>
    [return: DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicFields | DynamicallyAccessedMemberTypes.PublicProperties)]
    public override Type GetFieldType(int ordinal)
    {
        switch (Peek(ordinal))
        {
            case long: return typeof(long);
            case double: return typeof(double);
            case string: return typeof(string);
            case byte[]: return typeof(byte[]);
        }

        string declared = GetDataTypeName(ordinal);
        return Has("INT") ? typeof(long)
            : Has("CHAR") || Has("CLOB") || Has("TEXT") ? typeof(string)
            : Has("BLOB") ? typeof(byte[])
            : Has("REAL") || Has("FLOA") || Has("DOUB") ? typeof(double)
            : typeof(string);

        bool Has(string part) => declared.Contains(part, StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Describes names and types. The rows no longer show which table they came from.</summary>
    [UnconditionalSuppressMessage("Trimming", "IL2111", Justification = "The column only stores types, and nothing reflects on them.")]
    public override DataTable GetSchemaTable()
    {
        var table = new DataTable("SchemaTable");
        table.Columns.Add(SchemaTableColumn.ColumnName, typeof(string));
        table.Columns.Add(SchemaTableColumn.ColumnOrdinal, typeof(int));
        table.Columns.Add(SchemaTableColumn.ColumnSize, typeof(int));
        table.Columns.Add(SchemaTableColumn.DataType, typeof(Type));
        table.Columns.Add("DataTypeName", typeof(string));
        table.Columns.Add(SchemaTableColumn.AllowDBNull, typeof(bool));
        for (int i = 0; i < FieldCount; i++) table.Rows.Add(GetName(i), i, -1, GetFieldType(i), GetDataTypeName(i), true);
        return table;
    }

    public override bool IsDBNull(int ordinal) => Stored(ordinal) is null;

    public override object GetValue(int ordinal) => Stored(ordinal) ?? DBNull.Value;

    public override int GetValues(object[] values)
    {
        int count = Columns.Length;
        for (int i = 0; i < count; i++) values[i] = GetValue(i);
        return count;
    }

    public override bool GetBoolean(int ordinal) => GetInt64(ordinal) != 0;

    public override byte GetByte(int ordinal) => checked((byte)GetInt64(ordinal));

    public override short GetInt16(int ordinal) => checked((short)GetInt64(ordinal));

    public override int GetInt32(int ordinal) => checked((int)GetInt64(ordinal));

    public override long GetInt64(int ordinal) => GetFieldValue<long>(ordinal);

    public override float GetFloat(int ordinal) => (float)GetDouble(ordinal);

    public override double GetDouble(int ordinal) => GetFieldValue<double>(ordinal);

    public override string GetString(int ordinal) => GetFieldValue<string>(ordinal);

    public override char GetChar(int ordinal) => GetFieldValue<char>(ordinal);

    public override DateTime GetDateTime(int ordinal) => GetFieldValue<DateTime>(ordinal);

    public override decimal GetDecimal(int ordinal) => GetFieldValue<decimal>(ordinal);

    public override Guid GetGuid(int ordinal) => GetFieldValue<Guid>(ordinal);

    public override Stream GetStream(int ordinal) => GetFieldValue<Stream>(ordinal);

    public override TextReader GetTextReader(int ordinal) => GetFieldValue<TextReader>(ordinal);

    public override T GetFieldValue<T>(int ordinal) => Stored(ordinal) switch
    {
        T same => same,
        long when typeof(T) == typeof(int) => (T)(object)GetInt32(ordinal),
        long when typeof(T) == typeof(bool) => (T)(object)GetBoolean(ordinal),
        _ => Convert(ordinal, static reader => reader.GetFieldValue<T>(0)),
    };

    public override long GetBytes(int ordinal, long dataOffset, byte[]? buffer, int bufferOffset, int length)
    {
        // Callers read a large value in pieces, and each conversion would copy all of it.
        using Stream stream = Stored(ordinal) is byte[] bytes ? new MemoryStream(bytes) : GetStream(ordinal);
        if (buffer is null) return stream.Length;
        stream.Position = dataOffset;
        return stream.Read(buffer, bufferOffset, length);
    }

    public override long GetChars(int ordinal, long dataOffset, char[]? buffer, int bufferOffset, int length) =>
        Convert(ordinal, reader => reader.GetChars(0, dataOffset, buffer, bufferOffset, length));

    protected void VerifyOpen()
    {
        if (_isClosed) throw new InvalidOperationException("The data reader is closed.");
    }

    private T Convert<T>(int ordinal, Func<DbDataReader, T> read)
    {
        object? value = Stored(ordinal);
        using var conversion = ValueConversion.Rent();
        using DbDataReader reader = conversion.Read([value]);
        reader.Read();
        try
        {
            return read(reader);
        }
        catch (InvalidOperationException) when (value is null)
        {
            // The original error would name the position in the conversion's own row.
            throw new InvalidOperationException($"The data is NULL at ordinal {ordinal}, in the column {GetName(ordinal)}. Check with IsDBNull first.");
        }
    }

    private object? Stored(int ordinal)
    {
        VerifyOpen();
        return CurrentRow is { } row ? row[Checked(ordinal)] : throw new InvalidOperationException(NoRow);
    }

    private object? Peek(int ordinal)
    {
        int column = Checked(ordinal);
        return SampleRow?[column];
    }

    private int Checked(int ordinal) =>
        (uint)ordinal < (uint)Columns.Length ? ordinal : throw new ArgumentOutOfRangeException(nameof(ordinal), ordinal, "The result has no such column.");
}
