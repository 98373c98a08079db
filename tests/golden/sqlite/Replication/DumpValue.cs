using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace ReplicatedSqlite;

/// <summary>One value in a dump: SQLite's number for its type, and then the value. Snapshots hold these bytes, so a later release must still read them.</summary>
internal static class DumpValue
{
    public static void Write(BinaryWriter writer, SqliteDataReader row, int column)
    {
        int type = raw.sqlite3_column_type(row.Handle, column);
        writer.Write((byte)type);
        if (type == raw.SQLITE_INTEGER) writer.Write(row.GetInt64(column));
        if (type == raw.SQLITE_FLOAT) writer.Write(row.GetDouble(column));
        if (type is not (raw.SQLITE_TEXT or raw.SQLITE_BLOB)) return;

        // A text's UTF-8 is copied as it is, in the form in which BinaryReader reads a string.
        ReadOnlySpan<byte> bytes = raw.sqlite3_column_blob(row.Handle, column);
        writer.Write7BitEncodedInt(bytes.Length);
        writer.Write(bytes);
    }

    public static object? Read(BinaryReader reader) => (int)reader.ReadByte() switch
    {
        raw.SQLITE_INTEGER => (object)reader.ReadInt64(),
        raw.SQLITE_FLOAT => reader.ReadDouble(),
        raw.SQLITE_TEXT => reader.ReadString(),
        raw.SQLITE_BLOB => reader.ReadBytes(reader.Read7BitEncodedInt()),
        raw.SQLITE_NULL => null,
        var type => throw new InvalidDataException($"A dump has a value of the unknown type {type}."),
    };
}
