using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace ReplicatedSqlite;

/// <summary>
/// Serializes one value in a dump, as SQLite's type code followed by the value. Snapshots contain these bytes, so later releases must still be able to read
/// them.
/// </summary>
internal static class DumpValue
{
    public static void Write(BinaryWriter writer, SqliteDataReader row, int column)
    {
        int type = raw.sqlite3_column_type(row.Handle, column);
        writer.Write((byte)type);
        if (type == raw.SQLITE_INTEGER) writer.Write(row.GetInt64(column));
        if (type == raw.SQLITE_FLOAT) writer.Write(row.GetDouble(column));
        if (type is not (raw.SQLITE_TEXT or raw.SQLITE_BLOB)) return;

        // Text is copied as raw UTF-8, in the length-prefixed format that BinaryReader.ReadString expects.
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
