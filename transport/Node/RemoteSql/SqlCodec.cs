using System.Text;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire.Greeting;

namespace DEngine.RemoteSql;

/// <summary>
/// Encodes the messages of remote SQL. The numbers of requests and of value types are sent on the wire, and must never change. A reader ignores bytes after
/// the fields that it knows, so a later release can add fields. Reading throws an <see cref="IOException"/> if a message is invalid.
/// </summary>
internal static class SqlCodec
{
    /// <summary>The version that a client offers in its handshake.</summary>
    public const ushort WireVersion = Handshake.ClientVersion;

    private enum RequestKind : byte
    {
        Open = 1,
        Execute,
        Fetch,
        Propose,
        LockSeeding,
        CloseCursor,
        RollBack,
        Cancel,
        Export,
    }

    private enum ValueKind : byte
    {
        Null,
        Integer,
        Real,
        Text,
        Blob,
    }

    public static ReadOnlyMemory<byte> Write(SqlRequest request) => SqlFrames.Write(request, WriteRequest);

    public static ReadOnlyMemory<byte> Write(SqlResponse response) => SqlFrames.Write(response, WriteResponse);

    public static SqlRequest ReadRequest(byte[] message) => Read(message, ReadRequest);

    public static SqlResponse ReadResponse(byte[] message) => Read(message, ReadResponse);

    private static T Read<T>(byte[] message, Func<BinaryReader, T> read)
    {
        using var reader = new BinaryReader(new MemoryStream(message), Encoding.UTF8);
        try
        {
            return read(reader);
        }
        catch (FormatException error)
        {
            throw Invalid(error);
        }
    }

    private static void WriteRequest(BinaryWriter writer, SqlRequest request)
    {
        switch (request)
        {
            case SqlRequest.Open open:
                writer.Write((byte)RequestKind.Open);
                writer.Write(open.Database);
                writer.Write(open.User);
                writer.Write(open.Password);
                break;
            case SqlRequest.Execute execute:
                writer.Write((byte)RequestKind.Execute);
                WriteExecute(writer, execute);
                break;
            case SqlRequest.Fetch fetch:
                writer.Write((byte)RequestKind.Fetch);
                writer.Write(fetch.Cursor);
                writer.Write(fetch.MovesToNextResult);
                break;
            case SqlRequest.Propose propose:
                writer.Write((byte)RequestKind.Propose);
                WriteBytes(writer, propose.Command);
                writer.Write7BitEncodedInt(propose.LockTimeoutSeconds);
                break;
            case SqlRequest.Export export:
                writer.Write((byte)RequestKind.Export);
                writer.Write((byte)export.Consistency);
                break;
            case SqlRequest.CloseCursor close:
                writer.Write((byte)RequestKind.CloseCursor);
                writer.Write(close.Cursor);
                break;
            default:
                writer.Write((byte)(request switch
                {
                    SqlRequest.LockSeeding => RequestKind.LockSeeding,
                    SqlRequest.RollBack => RequestKind.RollBack,
                    _ => RequestKind.Cancel,
                }));
                break;
        }
    }

    private static SqlRequest ReadRequest(BinaryReader reader) => (RequestKind)reader.ReadByte() switch
    {
        RequestKind.Open => new SqlRequest.Open(reader.ReadString(), reader.ReadString(), reader.ReadString()),
        RequestKind.Execute => ReadExecute(reader),
        RequestKind.Fetch => new SqlRequest.Fetch(reader.ReadInt32(), reader.ReadBoolean()),
        RequestKind.Propose => new SqlRequest.Propose(ReadBytes(reader), ReadNumber(reader)),
        RequestKind.LockSeeding => new SqlRequest.LockSeeding(),
        RequestKind.CloseCursor => new SqlRequest.CloseCursor(reader.ReadInt32()),
        RequestKind.RollBack => new SqlRequest.RollBack(),
        RequestKind.Cancel => new SqlRequest.Cancel(),
        RequestKind.Export => new SqlRequest.Export(ReadConsistencyOf(reader)),
        _ => throw Invalid(),
    };

    private static void WriteExecute(BinaryWriter writer, SqlRequest.Execute execute)
    {
        writer.Write(execute.Sql);
        writer.Write7BitEncodedInt(execute.Parameters.Count);
        foreach ((string name, object? value) in execute.Parameters)
        {
            writer.Write(name);
            WriteValue(writer, value);
        }

        writer.Write(execute.Cursor);
        writer.Write(execute.SnapshotOf);
        writer.Write((byte)execute.Consistency);
        writer.Write(execute.IsReadOnly);
        writer.Write7BitEncodedInt(execute.LockTimeoutSeconds);
        writer.Write(execute.Counters.LastRowid);
        writer.Write(execute.Counters.Changes);
    }

    private static SqlRequest.Execute ReadExecute(BinaryReader reader) =>
        new(reader.ReadString(), ReadList(reader, () => (reader.ReadString(), ReadValue(reader))))
        {
            Cursor = reader.ReadInt32(),
            SnapshotOf = reader.ReadInt32(),
            Consistency = ReadConsistencyOf(reader),
            IsReadOnly = reader.ReadBoolean(),
            LockTimeoutSeconds = ReadNumber(reader),
            Counters = (reader.ReadInt64(), reader.ReadInt64()),
        };

    private static ReadConsistency ReadConsistencyOf(BinaryReader reader) =>
        (ReadConsistency)reader.ReadByte() is var consistency && Enum.IsDefined(consistency) ? consistency : throw Invalid();

    private static void WriteResponse(BinaryWriter writer, SqlResponse response)
    {
        writer.Write7BitEncodedInt(response.Columns.Length);
        foreach (ResultColumn column in response.Columns)
        {
            writer.Write(column.Name);
            WriteValue(writer, column.DeclaredType);
        }

        writer.Write7BitEncodedInt(response.Rows.Count);
        foreach (object?[] row in response.Rows)
        {
            foreach (object? value in row) WriteValue(writer, value);
        }

        writer.Write((byte)response.Remainder);
        writer.Write(response.KeepsCursor);
        writer.Write(response.RecordsAffected);
        WriteBytes(writer, response.Reply);
        writer.Write(response.IsClosing);
        writer.Write(response.Failure is not null);
        if (response.Failure is { } failure)
        {
            writer.Write(failure.Code);
            writer.Write(failure.Message);
            writer.Write(failure.SqliteCodes.Primary);
            writer.Write(failure.SqliteCodes.Extended);
            writer.Write(failure.Step);
        }

        writer.Write(response.State is not null);
        if (response.State is not { } state) return;
        writer.Write(state.IsInTransaction);
        writer.Write(state.LastRowid);
        writer.Write(state.Changes);
    }

    private static SqlResponse ReadResponse(BinaryReader reader)
    {
        ResultColumn[] columns = [.. ReadList(reader, () => new ResultColumn(reader.ReadString(), ReadValue(reader) as string))];
        return new SqlResponse
        {
            Columns = columns,
            Rows = ReadList(reader, () =>
            {
                object?[] row = new object?[columns.Length];
                for (int i = 0; i < row.Length; i++) row[i] = ReadValue(reader);
                return row;
            }),
            Remainder = (SqlRemainder)reader.ReadByte(),
            KeepsCursor = reader.ReadBoolean(),
            RecordsAffected = reader.ReadInt32(),
            Reply = ReadBytes(reader),
            IsClosing = reader.ReadBoolean(),
            Failure = reader.ReadBoolean()
                ? new(reader.ReadString(), reader.ReadString()) { SqliteCodes = (reader.ReadInt32(), reader.ReadInt32()), Step = reader.ReadInt32() }
                : null,
            State = reader.ReadBoolean() ? new(reader.ReadBoolean(), reader.ReadInt64(), reader.ReadInt64()) : null,
        };
    }

    private static void WriteValue(BinaryWriter writer, object? value)
    {
        switch (value)
        {
            case long integer:
                writer.Write((byte)ValueKind.Integer);
                writer.Write7BitEncodedInt64(integer);
                break;
            case double real:
                writer.Write((byte)ValueKind.Real);
                writer.Write(real);
                break;
            case string text:
                writer.Write((byte)ValueKind.Text);
                writer.Write(text);
                break;
            case byte[] blob:
                writer.Write((byte)ValueKind.Blob);
                WriteBytes(writer, blob);
                break;
            default:
                writer.Write((byte)ValueKind.Null);
                break;
        }
    }

    private static object? ReadValue(BinaryReader reader) => (ValueKind)reader.ReadByte() switch
    {
        ValueKind.Null => null,
        ValueKind.Integer => reader.Read7BitEncodedInt64(),
        ValueKind.Real => reader.ReadDouble(),
        ValueKind.Text => reader.ReadString(),
        ValueKind.Blob => ReadBytes(reader),
        _ => throw Invalid(),
    };

    private static void WriteBytes(BinaryWriter writer, byte[] bytes)
    {
        writer.Write7BitEncodedInt(bytes.Length);
        writer.Write(bytes);
    }

    private static byte[] ReadBytes(BinaryReader reader) => reader.ReadBytes(ReadCount(reader));

    private static List<T> ReadList<T>(BinaryReader reader, Func<T> readItem)
    {
        List<T> items = [];
        for (int left = ReadCount(reader); left > 0; left--) items.Add(readItem());
        return items;
    }

    /// <summary>Reads a number of items, each of which takes at least one byte of the message.</summary>
    private static int ReadCount(BinaryReader reader) =>
        ReadNumber(reader) is var count && count <= reader.BaseStream.Length - reader.BaseStream.Position ? count : throw Invalid();

    private static int ReadNumber(BinaryReader reader) => reader.Read7BitEncodedInt() is >= 0 and var number ? number : throw Invalid();

    private static IOException Invalid(Exception? cause = null) => new("a message could not be decoded", cause);
}
