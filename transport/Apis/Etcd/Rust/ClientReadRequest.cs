using System.Buffers;
using DEngine.Etcd.Serving;

namespace DEngine.Etcd.Rpc.Rust;

/// <summary>
/// A read request from a client of the Rust library d-engine. It may have any number of keys, so the node keeps them encoded, and decodes them
/// as it reads them.
/// </summary>
internal sealed partial class ClientReadRequest
{
    private byte[] _encoded = [];

    /// <summary>Parses all fields except <see cref="Keys"/>. Use <see cref="KeysInChunks"/> to get the keys.</summary>
    public void ReadWithoutKeys(ReadOnlySequence<byte> bytes)
    {
        for (WireFields fields = new(bytes); fields.MoveNext();)
        {
            if (fields is { Number: ConsistencyPolicyFieldNumber, IsDelimited: false }) ConsistencyPolicy = (Types.Policy)fields.Value;
        }

        _encoded = bytes.ToArray();
    }

    public IEnumerable<List<ReadOnlyMemory<byte>>> KeysInChunks(int size)
    {
        for (ReadOnlySequence<byte> rest = new(_encoded); Take(ref rest, size) is { Count: > 0 } keys;) yield return keys;
    }

    /// <summary>Returns the keys from a position in the encoded message onward, each with the position that follows it.</summary>
    public IEnumerable<(ReadOnlyMemory<byte> Key, int Next)> KeysFrom(int position)
    {
        for (ReadOnlySequence<byte> rest = new(_encoded.AsMemory(position)); Take(ref rest, size: 1) is [var key];)
            yield return (key, _encoded.Length - (int)rest.Length);
    }

    private static List<ReadOnlyMemory<byte>> Take(ref ReadOnlySequence<byte> rest, int size)
    {
        List<ReadOnlyMemory<byte>> keys = [];
        for (WireFields fields = new(rest); keys.Count < size && fields.MoveNext();)
        {
            if (fields is not { Number: KeysFieldNumber, IsDelimited: true }) continue;
            keys.Add(fields.Content.First);
            rest = rest.Slice(fields.Content.End);
        }

        return keys;
    }
}
