using DEngine.Protocol.Services;

namespace DEngine.Core.StateMachine.Control;

/// <summary>The encoding of control commands and of the snapshot pieces that go with them: see docs/internals/snapshot-format.md.</summary>
internal static class Fields
{
    public static byte[] Write(ReadOnlySpan<byte> prefix, Action<BinaryWriter> write)
    {
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        writer.Write(prefix);
        write(writer);
        return stream.ToArray();
    }

    /// <exception cref="InvalidDataException">The bytes are truncated, or are followed by extra bytes.</exception>
    public static T Read<T>(ReadOnlySpan<byte> bytes, Func<BinaryReader, T> read)
    {
        using var stream = new MemoryStream(bytes.ToArray());
        using var reader = new BinaryReader(stream);
        try
        {
            T value = read(reader);
            return stream.Position == stream.Length ? value : throw Unreadable();
        }
        catch (Exception cut) when (cut is IOException or FormatException or ArgumentException)
        {
            throw Unreadable();
        }
    }

    public static void WriteList<T>(this BinaryWriter writer, IReadOnlyCollection<T> items, Action<T> write)
    {
        writer.Write(items.Count);
        foreach (T item in items) write(item);
    }

    public static List<T> ReadList<T>(this BinaryReader reader, Func<T> read)
    {
        List<T> items = [];
        for (int left = ReadCount(reader); left > 0; left--) items.Add(read());
        return items;
    }

    public static void WriteBlock(this BinaryWriter writer, ReadOnlySpan<byte> bytes)
    {
        writer.Write(bytes.Length);
        writer.Write(bytes);
    }

    public static byte[] ReadBlock(this BinaryReader reader) => reader.ReadBytes(ReadCount(reader));

    public static string ReadName(this BinaryReader reader) => reader.ReadString() is var name && NamePrefix.IsValid(name) ? name : throw Unreadable();

    public static TEnum ReadEnum<TEnum>(this BinaryReader reader)
        where TEnum : struct, Enum => (TEnum)Enum.ToObject(typeof(TEnum), reader.ReadByte()) is var value && Enum.IsDefined(value) ? value : throw Unreadable();

    public static InvalidDataException Unreadable() => new("What is recorded about the state machines cannot be read: another version wrote it.");

    private static int ReadCount(BinaryReader reader) =>
        reader.ReadInt32() is >= 0 and var count && count <= reader.BaseStream.Length - reader.BaseStream.Position ? count : throw Unreadable();
}
