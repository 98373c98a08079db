using System.Buffers;
using DEngine.Etcd.Serving;

namespace DEngine.Etcd.Rpc.Rust;

/// <summary>d-engine's read has no limit on the number of its keys. So the node keeps them encoded, and takes them out as it reads them.</summary>
internal sealed partial class ClientReadRequest
{
    private byte[] _encoded = [];

    /// <summary>Reads all but <see cref="Keys"/>, in whose place there is <see cref="KeysInChunks"/>.</summary>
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

    /// <summary>The keys from a position in the encoding on, each with the position behind it.</summary>
    public IEnumerable<(ReadOnlyMemory<byte> Key, int Next)> KeysFrom(int position)
    {
        for (ReadOnlySequence<byte> rest = new(_encoded.AsMemory(position)); Take(ref rest, size: 1) is [var key];) yield return (key, _encoded.Length - (int)rest.Length);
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
