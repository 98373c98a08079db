using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>The kinds of record in a snapshot. The values are stored.</summary>
internal enum SnapshotRecordKind : byte
{
    /// <summary>
    /// An SQL statement. One without parameters runs immediately. An INSERT can name stored generated columns; see <see cref="TableLoader"/>.
    /// </summary>
    Statement = 1,

    /// <summary>The parameters for one execution of the last statement.</summary>
    Row = 2,

    /// <summary>The last record.</summary>
    End = 3,
}

/// <summary>
/// A snapshot is a header followed by records, and is cut into pieces without regard to them. A record is its length as a 32-bit integer, its kind, and its
/// content. A value is SQLite's type code and its bytes. Backups contain this format, so later releases must still be able to read it.
/// </summary>
internal static class DatabaseSnapshotFormat
{
    public static ReadOnlySpan<byte> Header => "DEngine.Sqlite 1\n"u8;

    public static void WriteValue(BinaryWriter writer, sqlite3_stmt row, int column)
    {
        int type = raw.sqlite3_column_type(row, column);
        writer.Write((byte)type);
        if (type == raw.SQLITE_INTEGER) writer.Write7BitEncodedInt64(raw.sqlite3_column_int64(row, column));
        else if (type == raw.SQLITE_FLOAT) writer.Write(raw.sqlite3_column_double(row, column));
        else if (type != raw.SQLITE_NULL) WriteBytes(writer, raw.sqlite3_column_blob(row, column));
    }

    public static void WriteText(BinaryWriter writer, string text)
    {
        writer.Write((byte)raw.SQLITE_TEXT);
        writer.Write(text);
    }

    /// <summary>Reads a value from a <see cref="MemoryStream"/>, and binds it. Text is never decoded, because SQLite also stores invalid UTF-8.</summary>
    /// <returns>True if the value is a floating-point number without a fractional part.</returns>
    public static bool BindValue(BinaryReader reader, SqliteConnection connection, sqlite3_stmt statement, int parameter)
    {
        double? real = null;
        connection.Check((int)reader.ReadByte() switch
        {
            raw.SQLITE_INTEGER => raw.sqlite3_bind_int64(statement, parameter, reader.Read7BitEncodedInt64()),
            raw.SQLITE_FLOAT => raw.sqlite3_bind_double(statement, parameter, (real = reader.ReadDouble()).Value),
            raw.SQLITE_TEXT => raw.sqlite3_bind_text(statement, parameter, ReadBytes(reader)),
            raw.SQLITE_BLOB => raw.sqlite3_bind_blob(statement, parameter, ReadBytes(reader)),
            raw.SQLITE_NULL => raw.sqlite3_bind_null(statement, parameter),
            var type => throw new InvalidDataException($"The snapshot has a value of the unknown type {type}."),
        });
        return real is { } number && double.IsInteger(number);
    }

    private static void WriteBytes(BinaryWriter writer, ReadOnlySpan<byte> bytes)
    {
        writer.Write7BitEncodedInt(bytes.Length);
        writer.Write(bytes);
    }

    private static ReadOnlySpan<byte> ReadBytes(BinaryReader reader)
    {
        int length = reader.Read7BitEncodedInt();
        var stream = (MemoryStream)reader.BaseStream;
        stream.Position += length;
        return stream.GetBuffer().AsSpan((int)stream.Position - length, length);
    }
}
